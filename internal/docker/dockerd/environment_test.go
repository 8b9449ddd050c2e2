package dockerd_test

import (
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
)

// A drill that runs in its own unit gets the same bucket credentials as a backup.
func TestEnvironmentOfADrill(t *testing.T) {
	variables := map[string]string{
		"AWS_SECRET_ACCESS_KEY": "of a bucket", "AWS_SHARED_CREDENTIALS_FILE": "/etc/swarmdr/aws",
		"HTTPS_PROXY": "http://user:password@proxy:3128", "SWARMDR_LINES": "one\ntwo=2\n",
	}
	for name, value := range variables {
		t.Setenv(name, value)
	}
	f, err := dockerd.ExportEnvironment()
	require.NoError(t, err)
	defer f.Close()
	for name := range variables {
		t.Setenv(name, "") // the unit's environment
	}
	require.NoError(t, dockerd.ImportEnvironment(f))
	for name, want := range variables {
		if got := os.Getenv(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
