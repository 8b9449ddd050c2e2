package health

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestFindCredential(t *testing.T) {
	for text, want := range map[string]quorum.KeySource{
		"LoadCredential=key:/etc/key\nLoadCredential=other:/etc/other\n": {Path: "/etc/key"},
		"LoadCredentialEncrypted=key:/etc/key.cred\n":                    {Path: "/etc/key.cred", Encrypted: true},
		"LoadCredential=key:/etc/key\nLoadCredential=key:/etc/%H/key\n":  {},
		"#LoadCredential=key:/etc/key\n":                                 {},
	} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "key.conf"), []byte("[Service]\n"+text), 0o600))
		want.Kind, want.Name = quorum.KeyCredential, "key"
		if got := findCredential(dir, "key"); got != want {
			t.Errorf("%q: %+v, want %+v", text, got, want)
		}
	}
}
