package host

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

func TestLargeInputsAreNotRead(t *testing.T) {
	big := filepath.Join(t.TempDir(), "big")
	require.WriteFile(t, big, "")
	require.NoError(t, os.Truncate(big, 200<<20))
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", "MINIO_ROOT_USER", "MINIO_ACCESS_KEY"} {
		t.Setenv(name, "")
	}
	list := func(t *testing.T, c config.Store) error {
		c.URL = "http://127.0.0.1:1/bucket"
		store, err := OpenStore(c)
		if err != nil {
			return err
		}
		for _, err := range store.List(t.Context(), "") {
			return err
		}
		return nil
	}
	reads := map[string]func(*testing.T) error{
		"credentials_file": func(t *testing.T) error { return list(t, config.Store{CredentialsFile: big}) },
		"ca_file":          func(t *testing.T) error { return list(t, config.Store{CAFile: big}) },
		"state file":       func(*testing.T) error { _, err := durable.ReadJSON[any](big, "state"); return err },
	}
	for _, name := range []string{"AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"} {
		reads[name] = func(t *testing.T) error {
			t.Setenv(name, big)
			return list(t, config.Store{})
		}
	}
	for name, read := range reads {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := read(t)
			runtime.ReadMemStats(&after)
			if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, textfile.ErrTooLarge) || allocated > 50<<20 {
				t.Errorf("allocated %d bytes: %v", allocated, err)
			}
		})
	}
}
