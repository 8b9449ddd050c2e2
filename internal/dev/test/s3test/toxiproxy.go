package s3test

import (
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"net"
	"testing"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2/client"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// Toxiproxy starts a proxy for the server, and returns the server with the
// proxy's address.
func Toxiproxy(t testing.TB, s *Server) (*Server, *toxiproxy.Proxy) {
	t.Helper()
	tier.Need(t, tier.E2E)
	api := freeAddress(t)
	host, port, err := net.SplitHostPort(api)
	require.NoError(t, err)
	start(t, "toxiproxy-server", []string{"-host", host, "-port", port})
	client := toxiproxy.NewClient(api)
	for begin := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		proxy, err := client.CreateProxy("s3", freeAddress(t), s.address())
		if err == nil {
			through := *s
			through.Endpoint = "http://" + proxy.Listen
			return &through, proxy
		}
		if time.Since(begin) > tier.Timeout {
			t.Fatal(err)
		}
	}
}
