package recover

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestAddressOfANewHost(t *testing.T) {
	const old, chosenByDockerd = "10.0.0.1:2377", ""
	for _, test := range []struct{ name, survivor, host, want string }{
		{"another address", "", "host=10.0.0.77", chosenByDockerd},
		{"another name and unknown addresses", "", "named=new", chosenByDockerd},
		{"the old address and a public one for ssh", "", "named=new host=10.0.0.1 url=ssh://192.0.2.1", old},
		{"the old address is forwarded", "", "host=192.168.0.7 url=ssh://10.0.0.1", old},
		{"a swarm behind NAT", "host=192.168.0.3", "host=192.168.0.7", old},
	} {
		e, o := parseCase(t, "plan fenced=m2\nsurvivor m3 "+test.survivor+"\npeer m1 silent\npeer m2 silent\nmanager m1 inactive "+test.host)
		e.Managers[0].Hostname = "m1"
		p, err := NewPlan(e, o)
		require.NoError(t, err)
		if got := p.Evidence.Managers[0].Addr; got != test.want {
			t.Errorf("%s: it joins at %q, want %q", test.name, got, test.want)
		}
	}
}
