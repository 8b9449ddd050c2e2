package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Enter takes this host's address, but replaces no manager. A corrected host does not get the first one's flags.
func TestNewAddressesBecomeFlags(t *testing.T) {
	t.Setenv("SUDO_USER", "admin")
	s := &terminal.Streams{In: strings.NewReader("\n\na\n10.1.0.2\nb\n"), Out: io.Discard, Err: io.Discard}
	c := newRecoverPlanCommand(s)
	c.SetContext(t.Context())
	want := func(got, suffix string) {
		t.Helper()
		if !strings.HasSuffix(got, suffix) {
			t.Errorf("%q does not end with %q", got, suffix)
		}
	}
	q := diagnosed(restore.Question{
		HasSurvivor: true, NeedsAddress: true, OldAddress: "10.0.0.1", OwnAddress: "10.1.0.1",
		Nodes: []recovery.OldNode{{NodeID: "id-m2", Name: "m2", Manager: true}},
	})
	want(formatQuestion(s, q, "", false), "plan --advertise-addr 10.1.0.1 --fenced m2 --manager-addr m2=ADDRESS_M2 --manager m2=ssh://admin@ADDRESS_M2\n")
	d := newHostDialog(c, s)
	require.NoError(t, d.askHosts(q))
	d.takeMove(&restore.Move{Addresses: map[string]string{"m2": ""}, Fenced: []string{"m2"}})
	want(repeatFlags(c, c), " --advertise-addr 10.1.0.1 --manager m2=ssh://admin@a --fenced m2 --manager-addr m2=10.1.0.2")
	d.askHost(d.answers[0])
	want(repeatFlags(c, c), " --advertise-addr 10.1.0.1 --manager m2=ssh://admin@b")
}
