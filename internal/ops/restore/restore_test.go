package restore

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestReadSurvivors(t *testing.T) {
	file := filepath.Join(t.TempDir(), "m2.json")
	write := func(nodeID string) []byte {
		data, err := json.Marshal(recovery.Position{NodeID: nodeID})
		require.NoError(t, errors.Join(err, os.WriteFile(file, data, 0o600)))
		return data
	}
	stdin := bytes.NewReader(write("from-stdin"))
	write("from-file")
	got, err := readSurvivors([]string{file, "-", "m4=" + fixture.Copy(t, fixture.Plain).Dir}, stdin)
	require.NoError(t, err)
	if len(got) != 3 || got[0].NodeID != "from-file" || got[1].NodeID != "from-stdin" || got[2].Hostname != "m4" || got[2].Index == 0 {
		t.Errorf("got %+v", got)
	}

	write("")
	if _, err := readSurvivors([]string{file}, nil); !errors.As(err, &host.UsageError{}) {
		t.Errorf("evidence without a node ID: got %v, want a UsageError", err)
	}
}

// Without trusted signers or autolock, anyone who can write to the store could have made a
// snapshot that this host did not sign.
func TestSnapshotOfAnUnknownSigner(t *testing.T) {
	w := deltatest.New(t, fixture.Copy(t, fixture.Plain).Dir)
	m := w.Backup()
	cfg := config.Config{StateDir: t.TempDir(), Stores: []config.Store{{URL: w.Store.URL()}}}
	for anySigner, want := range map[bool]error{false: host.ErrUnauthenticated, true: nil} {
		target := &Target{host: host.New(cfg, host.Options{})}
		source := target.snapshotSource(host.SnapshotRef{
			Name: string(m.Name), Identities: host.Identities{Files: []string{w.IdentityFile}}, AnySigner: anySigner,
		})
		target.gather.Snapshot = source
		if target.snapshotFiles() != nil {
			t.Error("the snapshot was fetched before it was needed")
		}
		_, _, err := source.Open(t.Context())
		if opened := target.snapshotFiles() != nil; !errors.Is(err, want) || opened != anySigner {
			t.Errorf("AnySigner %v: opened %v, got %v, want %v", anySigner, opened, err, want)
		}
		target.Close()
	}
}

func TestRefusalWhileTheManagerOfTheSnapshotRuns(t *testing.T) {
	for _, kind := range []error{recovery.ErrRevivable, recovery.ErrSharedID} {
		refused := fmt.Errorf("m1 runs: %w", kind)
		for _, alive := range []bool{true, false} {
			err := classifyRefusal(&recovery.Evidence{Snapshot: &recovery.Fetched{Manager: recovery.Peer{Alive: alive}}}, refused)
			if errors.Is(err, ErrManagerAlive) != alive || !errors.Is(err, refused) || err.Error() != refused.Error() {
				t.Errorf("alive %v: got %#v", alive, err)
			}
		}
	}
}
