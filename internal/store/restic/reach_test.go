package restic_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// TestReach uses the restic in PATH. A stand-in gives the answer of a server in the wrong region.
func TestReach(t *testing.T) {
	tier.Need(t, tier.E2E)
	program, err := restic.Find(t.Context(), "")
	require.NoError(t, err)
	server := s3test.VersityGW(t)
	bucket := server.Bucket(t)
	wrongRegion := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) }))
	defer wrongRegion.Close()

	for endpoint, reaches := range map[string]bool{server.Endpoint: true, s3test.HideMissing(t, server).Endpoint: true, wrongRegion.URL: false} {
		store, err := host.OpenStore(config.Store{URL: "s3://" + bucket + "/prod", Endpoint: endpoint, Region: "us-east-1", CredentialsFile: server.CredentialsFile})
		require.NoError(t, err)
		backend, err := host.ResticBackend(store)
		require.NoError(t, err)
		err = restic.Repository{Program: program, Backend: backend, Path: "none", Password: password}.Reach(t.Context())
		if (err == nil) != reaches {
			t.Errorf("%s: got %v", endpoint, err)
		}
	}
}
