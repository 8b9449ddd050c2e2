package host

import (
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The unlock key does not authenticate a log that could have been written without it.
func TestUnlockKeyAuthenticatesTheLog(t *testing.T) {
	generate := func(o swarmgen.Options) (*swarmgen.Swarm, *pem.Block) {
		s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), o)
		s.Close()
		file, err := snapshot.ReadNodeKey(os.DirFS(s.Dir))
		require.NoError(t, err)
		block, _ := pem.Decode(file)
		return s, block
	}
	own, locked := generate(swarmgen.Options{Autolock: true})
	other, unlocked := generate(swarmgen.Options{})
	unencrypted, _ := generate(swarmgen.Options{Layout: swarmgen.Development})
	key, err := unlock.ParseKey(own.UnlockKey())
	require.NoError(t, err)
	ownDEK, otherDEK := locked.Headers["raft-dek"], unlocked.Headers["raft-dek"]
	for name, c := range map[string]struct{ dir, dek, pending string }{
		"as the engine wrote it":  {own.Dir, ownDEK, ""},
		"an unencrypted log":      {unencrypted.Dir, ownDEK, ""},
		"no DEK":                  {other.Dir, "", ""},
		"an unlocked DEK":         {other.Dir, otherDEK, ""},
		"an unlocked pending DEK": {other.Dir, ownDEK, otherDEK},
	} {
		for header, value := range map[string]string{"raft-dek": c.dek, "raft-dek-pending": c.pending} {
			locked.Headers[header] = value
			if value == "" {
				delete(locked.Headers, header)
			}
		}
		require.NoError(t, os.WriteFile(filepath.Join(c.dir, nodecert.KeyFile), pem.EncodeToMemory(locked), 0o600))
		if got, err := isLogLocked(os.DirFS(c.dir), key); err != nil || got != (c.dir == own.Dir) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	if _, err := snapshot.VerifyDir(os.DirFS(unencrypted.Dir), key); !errors.Is(err, snapshot.ErrMismatch) || !strings.Contains(err.Error(), "unencrypted") {
		t.Errorf("verify an unencrypted log: %v", err)
	}
}
