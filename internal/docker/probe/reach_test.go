package probe_test

import (
	"crypto/tls"
	"net"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
)

func TestListenAndDial(t *testing.T) {
	free := listen(t)
	host, port, _ := net.SplitHostPort(free.Addr().String())
	free.Close()
	ports := []probe.Endpoint{{Host: host, Port: port, Network: "tcp"}, {Host: host, Port: port, Network: "udp"}}
	for mayBind, want := range map[bool]probe.Outcome{true: probe.Open, false: probe.Rejected} {
		l, stop := probe.Listen(t.Context(), probe.ListenOptions{Manager: host, Ports: ports, MayBind: mayBind})
		if l.Host != host || !l.IsOwn || (len(l.Ports) == 2) != mayBind {
			t.Errorf("MayBind %v gives %+v", mayBind, l)
		}
		if got := probe.Dial(t.Context(), ports); !slices.Equal(got, []probe.Outcome{want, want}) {
			t.Errorf("MayBind %v gives %v", mayBind, got)
		}
		stop()
		if got := probe.Dial(t.Context(), ports); slices.Contains(got, probe.Open) {
			t.Errorf("after stop: %v", got)
		}
	}
}

func TestWebServerIsNoManager(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	if a, err := probe.Peer(t.Context(), serveTLS(t, &tls.Config{Certificates: web.TLS.Certificates})); err == nil {
		t.Errorf("it answers as %+v", a)
	}
}
