package host

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
)

// A bucket's credentials file may be a systemd credential.
func TestStoreCredentialOfSystemd(t *testing.T) {
	c := config.Store{URL: "s3://bucket/swarm", Region: "eu-central-1", CredentialsFile: "credential:bucket"}
	t.Setenv("CREDENTIALS_DIRECTORY", "")
	usage := UsageError{}
	if _, err := OpenStore(c); !errors.Is(err, config.ErrNoCredential) || !errors.As(err, &usage) {
		t.Errorf("outside of a unit: %v", err)
	}
	server := s3test.MinIO(t)
	c.URL, c.Endpoint = "s3://"+server.Bucket(t), server.Endpoint
	dir, name := filepath.Split(server.CredentialsFile)
	t.Setenv("CREDENTIALS_DIRECTORY", dir)
	c.CredentialsFile = "credential:" + name
	store, err := OpenStore(c)
	require.NoError(t, err)
	for _, err := range store.List(t.Context(), "") {
		t.Errorf("list an empty bucket: %v", err)
	}
}
