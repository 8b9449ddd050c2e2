package pitr_test

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// TestTimelineVectors reads the store that docs/format.md describes.
func TestTimelineVectors(t *testing.T) {
	const dir = "../../../testfixtures/timelines/"
	read := func(name string) []byte {
		data, err := os.ReadFile(dir + name)
		require.NoError(t, err)
		return data
	}
	ids, err := snapshot.OpenIdentities(bytes.NewReader(read("identity.txt")), nil)
	require.NoError(t, err)
	r := pitr.Reader{
		Store: file.New(dir + "store"), Identities: ids, Trusted: strings.Fields(string(read("signing.pub"))), ScratchDir: t.TempDir(),
		Key: func(*snapshot.Manifest) (unlock.Key, error) { return unlock.Key{}, nil },
	}
	for line := range strings.Lines(string(read("points.txt"))) {
		point, want, _ := strings.Cut(strings.TrimSpace(line), " ")
		var at delta.PointInTime // latest is neither
		at.Index, _ = strconv.ParseUint(point, 10, 64)
		at.Time, _ = time.Parse(time.RFC3339, point)
		if got := describePoint(t, &r, at); got != want {
			t.Errorf("%s: %s, want %s", point, got, want)
		}
	}
}

// describePoint returns the timeline and the names of the secrets.
func describePoint(t *testing.T, r *pitr.Reader, at delta.PointInTime) string {
	found, err := delta.FindPoint(t.Context(), r.Store, snapshot.Latest, at, snapshot.FindOptions{Trusted: r.Trusted})
	if errors.Is(err, delta.ErrSeveralTimelines) {
		return "ambiguous"
	}
	require.NoError(t, err)
	m, _, err := snapshot.Load(t.Context(), r.Store, found.Name, r.Trusted)
	require.NoError(t, err)
	opened, err := r.OpenDirectory(t.Context(), pitr.Target{Snapshot: m, Latest: true, At: at})
	require.NoError(t, err)
	defer opened.Close()
	verified, err := snapshot.VerifyDir(opened, unlock.Key{})
	require.NoError(t, errors.Join(err, opened.Break))
	var names []string
	for _, secret := range verified.State.OfKind(raftlog.KindSecret) {
		names = append(names, secret.Name)
	}
	slices.Sort(names)
	return opened.Manifest.TimelineID() + " " + strings.Join(names, " ")
}
