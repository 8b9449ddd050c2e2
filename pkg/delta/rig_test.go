package delta_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// at returns the time of the entries with a letter: they are an hour apart.
func at(letter byte) time.Time { return time.Date(2020, 1, 1, int(letter-'a'), 0, 0, 0, time.UTC) }

// logOf reads a log from index 1 on. An entry is a letter and its term: "a1 b1 c2".
func logOf(text string) (log []delta.Entry) {
	for i, word := range strings.Fields(text) {
		log = append(log, delta.Entry{Index: uint64(i + 1), Term: uint64(word[1] - '0'), Data: []byte(word), Time: at(word[0])})
	}
	return log
}

type rig struct {
	*deltatest.Writer
	t      *testing.T
	sealer *delta.Sealer
}

func newRig(t *testing.T) *rig {
	w := deltatest.New(t, "")
	w.Store = snapshottest.NewMem()
	sealer, err := delta.NewSealer("c", "n", w.Recipients, w.Signer)
	require.NoError(t, err)
	return &rig{w, t, sealer}
}

// ship stores the part of a writer's log that is in brackets: "a1 [b1 c1] d2". Braces
// make a merged delta. With a "!" it is damaged afterwards. With a "?" its writer has only a raft snapshot
// of the earlier entries.
func (r *rig) ship(text string) {
	log := logOf(strings.NewReplacer("[", "", "]", "", "{", "", "}", "", "!", "", "?", "").Replace(text))
	first := len(strings.Fields(text[:strings.IndexAny(text, "[{")]))
	last := len(strings.Fields(text[:strings.IndexAny(text, "]}")]))
	prev := delta.PointOf(log[first-1])
	if strings.Contains(text, "?") {
		prev = delta.Point{Index: prev.Index}
	}
	name := r.Put(r.sealer, delta.Batch{
		Prev: prev, Entries: log[first:last], Leadership: log[len(log)-1].Term, Merged: strings.Contains(text, "{"),
	})
	if strings.Contains(text, "!") {
		r.Damage(name)
	}
}

func (r *rig) shipAll(texts string) {
	for text := range strings.SplitSeq(texts, ";") {
		r.ship(text)
	}
}

// resolve returns the log that a reader gets from a snapshot. A "|" in the snapshot
// follows its last committed entry.
func (r *rig) resolve(base string, o delta.ResolveOptions) (string, *delta.Chain) {
	committed, tail, _ := strings.Cut(base, "|")
	log := logOf(committed + tail)
	o.Base, o.With, o.ScratchDir = delta.Base{Cluster: "c", Time: log[len(log)-1].Time, Identified: o.Base.Identified}, r.Identities, r.t.TempDir()
	for _, e := range log[len(logOf(committed))-1:] {
		o.Base.Tail = append(o.Base.Tail, delta.PointOf(e))
	}
	c, err := delta.Resolve(r.t.Context(), r.Store, o)
	require.NoError(r.t, err)
	defer c.Close()
	words := strings.Fields(committed + tail)[:c.After()]
	for e, err := range c.Entries(0) {
		require.NoError(r.t, err)
		words = append(words, string(e.Data))
	}
	return strings.Join(words, " "), c
}
