package agent

import (
	"net"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestUsedPortOfThePage(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer other.Close()
	r := newRig(t)
	r.cfg.Agent.HTTP = other.Addr().String()
	r.start()
	if !strings.Contains(r.log.String(), "address already in use") {
		t.Error("the log does not name the cause")
	}
	r.stop()
	require.NoError(t, r.wait())
}
