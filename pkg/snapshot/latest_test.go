package snapshot_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// rack is a store of snapshots whose manifests record where their logs end.
type rack struct {
	snapshot.Store
	signer, verifier string
	now              time.Time
}

func newRack(t testing.TB) *rack {
	t.Helper()
	signer, verifier := newSigner(t)
	return &rack{snapshottest.NewMem(), signer, verifier, time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)}
}

// add stores "NODE TIME TERM/INDEX [bad|forged|cut|short|gone|newer]" of a
// cluster. TIME is how long ago, negative for the future.
func (s *rack) add(t testing.TB, cluster, line string) snapshot.Name {
	t.Helper()
	f := append(strings.Fields(line), "")
	ago, err := time.ParseDuration(f[1])
	require.NoError(t, err)
	m := testManifest()
	m.Name = snapshot.NewName(cluster, f[0], s.now.Add(-ago))
	m.Contents.ClusterID, m.Contents.NodeID = cluster, f[0]
	if _, err := fmt.Sscanf(f[2], "%d/%d", &m.Contents.Term, &m.Contents.Index); err != nil {
		t.Fatal(err)
	}
	s.store(t, m, f[3])
	return m.Name
}

func (s *rack) store(t testing.TB, m *snapshot.Manifest, fault string) {
	t.Helper()
	size, signer := m.SealedSize, s.signer
	switch fault {
	case "forged":
		signer, _ = newSigner(t)
	case "short":
		size--
	case "newer":
		m.Format++
	}
	signed := sign(t, m, signer)
	if fault == "cut" {
		signed = signed[:len(signed)/2]
	}
	put(t, s, m.Name.Manifest(), signed)
	if fault != "gone" {
		put(t, s, m.Name.Archive(), make([]byte, size))
	}
	if fault == "bad" {
		put(t, s, string(m.Name)+".bad", nil)
	}
}

func (s *rack) latest(ctx context.Context, o snapshot.FindOptions) (snapshot.Found, error) {
	o.Now, o.Trusted = s.now, []string{s.verifier}
	return snapshot.Find(ctx, s, snapshot.Latest, o)
}

func TestLatest(t *testing.T) {
	for name, c := range map[string]struct {
		stored string // the first is expected
		notes  []string
	}{
		"the newest":             {"m1 1h 5/200; m1 2h 5/100; m2 90m 5/150", nil},
		"of the same end":        {"m2 1h 5/200; m1 2h 5/200", nil},
		"a minute behind":        {"m1 61m 5/200; m2 60m 5/199", []string{"m2 1m0s newer"}},
		"an only manager":        {"m1 1h 5/200", nil},
		"put back by hand":       {"m1 1h 5/100; m1 2h 5/200", nil},
		"cut off":                {"m2 3h 5/500; m1 4h 5/100; m1 1h 5/100", []string{"m1 2h0m0s newer"}},
		"cut off, another term":  {"m2 3h 6/500; m1 4h 5/100; m1 1h 5/100", []string{"m1 2h0m0s newer"}},
		"cut off since a backup": {"m2 3h 5/500; m1 27h 5/100; m1 1h 5/140", []string{"m1 2h0m0s newer"}},
		"cut off, two of them":   {"m2 3h 5/500; m1 27h 5/100; m1 1h 5/140; m3 27h 4/90; m3 30m 4/90", []string{"m1 2h0m0s newer", "m3 2h30m0s newer"}},
		// The swarm continued from an older log, and its terms began again.
		"recovered":               {"m1 1h 6/130; m1 50h 5/100; m1 30h 7/190; m2 30h 7/200", []string{"m2 29h0m0s older"}},
		"two histories":           {"m1 1h 6/130; m1 31h 6/120; m2 30h 7/200", []string{"m2 29h0m0s older"}},
		"recovered, one cut off":  {"m1 1h 6/130; m1 30h 7/190; m2 30h 7/200; m3 30h 4/50; m3 30m 4/50", []string{"m2 29h0m0s older", "m3 30m0s newer"}},
		"recovered, others since": {"n2 30m 6/140; m1 1h 6/130; m1 30h 7/190; m2 30h 7/200; m3 31h 7/180", []string{"m2 29h30m0s older", "m3 30h30m0s older"}},
		// After a rewind the swarm continues in a later term, beyond the end of the
		// old log.
		"rewound":         {"m1 1h 6/210; m1 2h 5/200; m2 2h 5/200", nil},
		"no word of old":  {"m1 1h 6/130; m2 30h 7/200", []string{"m2 29h0m0s older"}},
		"bad":             {"m1 2h 5/100; m1 1h 5/200 bad", []string{"m1 skipped: it is marked bad"}},
		"old and bad":     {"m2 1h 5/200; m1 2h 5/100 bad", nil},
		"all bad":         {"m1 1h 5/200 bad; m1 2h 5/100 bad", []string{"no other is good: it is marked bad"}},
		"forged":          {"m1 2h 5/100; x 1h 9/900 forged", []string{"x skipped: not signed"}},
		"cut":             {"m1 2h 5/100; m2 1h 5/110 cut", []string{"m2 skipped: malformed manifest"}},
		"a short archive": {"m1 2h 5/100; m2 1h 5/110 short", []string{"m2 skipped: the archive does not match"}},
		"no archive":      {"m1 2h 5/100; m2 1h 5/110 gone", []string{"m2 skipped: the archive is missing"}},
		"in the future":   {"m1 2h 5/100; m2 -9000h 5/90; m2 -9001h 5/95; m2 3h 5/80", []string{"m2 skipped: its timestamp is in the future"}},
		"a little ahead":  {"m1 -4m 5/200; m2 1m 5/190", nil},
		"all ahead":       {"m2 -30h 5/120; m1 -20h 5/100", []string{"Check this host's clock"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, names := newRack(t), []snapshot.Name(nil)
			for line := range strings.SplitSeq(c.stored, ";") {
				names = append(names, s.add(t, "c", line))
			}
			got, err := s.latest(t.Context(), snapshot.FindOptions{})
			if err != nil || got.Name != names[0] {
				t.Errorf("%s, %v, want %s", got.Name, err, names[0])
			}
			wantNotes(t, got.Notes, c.notes)
		})
	}
}

// wantNotes expects one note for each element of want, with all of its words;
// the first word is the node.
func wantNotes(t *testing.T, got, want []string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("notes %q, want %q", got, want)
	}
	for _, w := range want {
		fits := func(note string) bool {
			for word := range strings.FieldsSeq(w) {
				if !strings.Contains(note, word) {
					return false
				}
			}
			return true
		}
		if !slices.ContainsFunc(got, fits) {
			t.Errorf("no note %q in %q", w, got)
		}
	}
}

// Found.Passed has the faults of newer snapshots, without those marked bad.
func TestLatestPassed(t *testing.T) {
	for fault, want := range map[string]error{
		"forged": snapshot.ErrUntrusted, "cut": snapshot.ErrMalformed, "short": snapshot.ErrDigest, "gone": snapshot.ErrNotExist, "bad": nil,
	} {
		t.Run(fault, func(t *testing.T) {
			s := newRack(t)
			good := s.add(t, "c", "m1 2h 5/100")
			s.add(t, "c", "m1 1h 5/110 "+fault)
			got, err := s.latest(t.Context(), snapshot.FindOptions{})
			if err != nil || got.Name != good || !errors.Is(got.Passed, want) || (want == nil) != (got.Passed == nil) {
				t.Errorf("%+v, %v", got, err)
			}
		})
	}
}

// A snapshot from a newer swarmdr may be the latest. Find must not return an
// older one instead.
func TestLatestOfANewerFormat(t *testing.T) {
	s := newRack(t)
	s.add(t, "c", "m1 2h 5/100")
	s.add(t, "c", "m1 1h 5/110 newer")
	if got, err := s.latest(t.Context(), snapshot.FindOptions{}); !errors.Is(err, snapshot.ErrNewerFormat) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestLatestOfACluster(t *testing.T) {
	s := newRack(t)
	prod, staging := s.add(t, "prod", "m1 2h 5/100"), s.add(t, "staging", "m1 1h 9/900")
	localCluster := func(id string) func() string { return func() string { return id } }
	for name, c := range map[string]struct {
		o    snapshot.FindOptions
		want snapshot.Name
		err  error
	}{
		"named":            {snapshot.FindOptions{Cluster: "prod", Here: localCluster("staging")}, prod, nil},
		"of this host":     {snapshot.FindOptions{Here: localCluster("staging")}, staging, nil},
		"of none":          {snapshot.FindOptions{Here: localCluster("")}, "", snapshot.ErrSeveralClusters},
		"nobody to ask":    {snapshot.FindOptions{}, "", snapshot.ErrSeveralClusters},
		"of another":       {snapshot.FindOptions{Here: localCluster("other")}, "", snapshot.ErrSeveralClusters},
		"named, not there": {snapshot.FindOptions{Cluster: "pro"}, "", snapshot.ErrNotExist},
	} {
		got, err := s.latest(t.Context(), c.o)
		if got.Name != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		if errors.Is(err, snapshot.ErrSeveralClusters) && !strings.HasSuffix(err.Error(), ": prod, staging") {
			t.Errorf("%s: %v does not list them", name, err)
		}
	}
}

// counted counts the reads of a store.
type counted struct {
	snapshot.Store
	gets *atomic.Int64
}

func (c counted) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	c.gets.Add(1)
	return c.Store.Get(ctx, name)
}

// Find reads one manifest of each manager, and one more to compare.
func TestLatestReadsFewManifests(t *testing.T) {
	s, gets := newRack(t), &atomic.Int64{}
	for i := range 1000 {
		for _, node := range []string{"m1", "m2", "m3"} {
			s.add(t, "c", fmt.Sprintf("%s %dm 5/%d", node, 60+i, 5000-i))
		}
	}
	s.Store = counted{s.Store, gets}
	if got, err := s.latest(t.Context(), snapshot.FindOptions{}); err != nil || gets.Load() != 3 {
		t.Errorf("%+v, %v, after %d objects", got, err, gets.Load())
	}
	s.add(t, "c", "m4 80m 4/10")
	s.add(t, "c", "m4 10m 4/10")
	gets.Store(0)
	if got, err := s.latest(t.Context(), snapshot.FindOptions{}); err != nil || got.Name.Node() != "m1" || gets.Load() != 5 {
		t.Errorf("%+v, %v, after %d objects", got, err, gets.Load())
	}
}

// No number of forged snapshots can hide a good snapshot.
func TestLatestBehindForged(t *testing.T) {
	s := newRack(t)
	s.add(t, "c", "m1 90h 5/100")
	good := s.add(t, "c", "m2 80h 5/110")
	for i := range 300 {
		s.add(t, "c", fmt.Sprintf("m2 %dm 9/900 forged", i))
	}
	got, err := s.latest(t.Context(), snapshot.FindOptions{})
	skipped, _ := errors.AsType[snapshot.Skipped](got.Passed)
	if err != nil || got.Name != good || !errors.Is(got.Passed, snapshot.ErrUntrusted) || skipped.More != 299 {
		t.Errorf("%+v, %v", got, err)
	}
}
