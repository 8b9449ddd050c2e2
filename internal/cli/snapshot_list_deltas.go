package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// chains has the runs of deltas of each cluster, oldest first.
type chains map[string][]delta.Span

func listChains(ctx context.Context, store snapshot.Store, entries []snapshot.Entry) (chains, error) {
	all := chains{}
	for i, e := range entries {
		cluster := e.Name.Cluster()
		if i > 0 && entries[i-1].Name.Cluster() == cluster {
			continue
		}
		spans, err := delta.Spans(ctx, store, cluster)
		if err != nil {
			return nil, err
		}
		if len(spans) > 0 {
			all[cluster] = spans
		}
	}
	return all, nil
}

// after returns the first chain that ends after a snapshot was taken, or nil.
func (c chains) after(name snapshot.Name) *delta.Span {
	for _, span := range c[name.Cluster()] {
		if !span.Until.Before(name.Time()) {
			return &span
		}
	}
	return nil
}

// listedEntry and listedManifest are the elements of snapshot list in JSON.
type (
	listedEntry struct {
		snapshot.Entry
		NextChain *delta.Span `json:"next_chain,omitempty"`
	}
	listedManifest struct {
		*snapshot.Manifest
		NextChain *delta.Span `json:"next_chain,omitempty"`
	}
)

func (c chains) print(w io.Writer) error {
	if len(c) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := terminal.NewTable(w, "SHIPPED LOG OF", "INDEXES", "FROM", "UNTIL", "AGE", "SIZE")
	for _, cluster := range slices.Sorted(maps.Keys(c)) {
		for _, s := range c[cluster] {
			t.Row(cluster, fmt.Sprintf("%d-%d", s.First, s.Last), s.From.Format(time.RFC3339), s.Until.Format(time.RFC3339), age(s.Until), kib(s.Size))
		}
	}
	return t.Flush()
}
