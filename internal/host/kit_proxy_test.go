package host

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/kit"
)

func TestKitUsesOwnProxy(t *testing.T) {
	refusing := func(requests *atomic.Int32) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(http.StatusForbidden)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	var direct, proxied atomic.Int32
	own := config.Store{URL: "s3://backups/prod", Endpoint: refusing(&direct), Proxy: refusing(&proxied)}
	k, err := kit.New("m0yc98vrygp42xf1z1qhj36jz")
	require.NoError(t, err)
	k.Stores = []kit.Store{{URL: own.URL, Endpoint: own.Endpoint, Region: "test", AccessKey: "key", SecretKey: "secret"}}
	text, err := k.Encode(nil)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "kit.txt")
	require.WriteFile(t, path, string(text))

	_, err = New(config.Config{Stores: []config.Store{own}}, Options{}).WithKit(t.Context(), KitOptions{File: path})
	if direct.Load() > 0 || proxied.Load() == 0 {
		t.Errorf("%d direct requests and %d through the proxy: %v", direct.Load(), proxied.Load(), err)
	}
}
