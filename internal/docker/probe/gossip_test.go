package probe

import (
	"net"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Each loopback address simulates a manager with its own --listen-addr.
func TestRefusedBeside(t *testing.T) {
	listen := func(addr string) string {
		l, err := net.Listen("tcp", addr)
		require.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		return l.Addr().String()
	}
	_, port, err := net.SplitHostPort(listen("127.0.79.1:0"))
	require.NoError(t, err)
	healthy, closed, down := listen("127.0.79.1:0"), listen("127.0.79.2:0"), "127.0.79.3:"+port
	if got := refusedBeside(t.Context(), []string{healthy, closed, down, ""}, port); !slices.Equal(got, []bool{false, true, false, false}) {
		t.Errorf("got %v", got)
	}
}
