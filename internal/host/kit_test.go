package host

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"filippo.io/age/plugin"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestPluginIdentityForKit(t *testing.T) {
	dir := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", dir, "../dev/test/age-plugin-soft").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH"))
	private, public, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	other, _, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	to, err := snapshot.ParseRecipients([]string{plugin.EncodeRecipient("soft", []byte(public))})
	require.NoError(t, err)
	for key, want := range map[string]error{private: nil, other: ErrNotRecipient} {
		path, text := filepath.Join(dir, "identity"), plugin.EncodeIdentity("soft", []byte(key+" "))
		require.WriteFile(t, path, text)
		got, err := (&Identities{Files: []string{path}}).ForKit(nil, to)
		if !errors.Is(err, want) || err == nil && string(got) != text {
			t.Errorf("error %v, want %v", err, want)
		}
	}
}
