package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var errNothingToAccept = fmt.Errorf("find a snapshot of the timeline to accept: %w", snapshot.ErrNotExist)

// AcceptTimeline makes a swarm's timeline the latest in each store. recovery is the ID of the swarm's last recovery,
// or snapshot.InitialTimeline. It returns snapshot.ErrNotExist if no store has a good snapshot of that swarm.
func AcceptTimeline(ctx context.Context, h *host.Host, cluster, recovery, reason string) error {
	_, err := acceptEverywhere(ctx, h, cluster, acceptance(reason), func(history *delta.History) *delta.Timeline {
		return newestAfter(history, cmp.Or(recovery, snapshot.InitialTimeline))
	})
	return err
}

// AbandonTimeline ends the timeline that isAbandoned selects, in each store where it is live. It accepts the timeline that
// is the latest without it. That need not be its parent, because a recovery can begin in a timeline that has ended.
func AbandonTimeline(ctx context.Context, h *host.Host, cluster, reason string, isAbandoned func(*delta.Timeline) bool) error {
	var ambiguous error
	_, err := acceptEverywhere(ctx, h, cluster, acceptance(reason), func(history *delta.History) *delta.Timeline {
		if !slices.ContainsFunc(history.Unended(), isAbandoned) {
			return nil
		}
		history.Timelines = slices.DeleteFunc(history.Timelines, isAbandoned)
		latest, err := history.Latest()
		ambiguous = cmp.Or(ambiguous, err)
		return latest
	})
	if errors.Is(err, errNothingToAccept) {
		return ambiguous
	}
	return errors.Join(err, ambiguous)
}

// acceptNamed accepts of.Timeline. The stores may have different snapshots of it.
func acceptNamed(ctx context.Context, h *host.Host, of host.Latest, p Protection) (snapshot.Name, error) {
	stores, err := h.Candidates(ctx, snapshot.Latest, of, delta.PointInTime{})
	if err != nil {
		return "", err
	}
	found, err := h.FindSnapshot(ctx, stores[0].Store, snapshot.Latest, stores[0].Latest, delta.PointInTime{})
	if err != nil {
		return "", err
	}
	return acceptEverywhere(ctx, h, found.Name.Cluster(), p, func(history *delta.History) *delta.Timeline { return history.Get(of.Timeline) })
}

func acceptance(reason string) Protection {
	hostname, _ := os.Hostname() // it is only informational
	return Protection{Reason: reason, By: "swarmdr@" + hostname}
}

// newestAfter returns the timeline with the newest snapshot whose last recovery has that ID, or nil.
func newestAfter(history *delta.History, recovery string) (newest *delta.Timeline) {
	for _, t := range history.Timelines {
		if cmp.Or(t.Recovery, snapshot.InitialTimeline) == recovery && (newest == nil || t.Newest().Created.After(newest.Newest().Created)) {
			newest = t
		}
	}
	return newest
}

// acceptEverywhere accepts the timeline that choose returns for each store. It skips a store for which that is nil.
// It returns the first snapshot that it has marked.
func acceptEverywhere(ctx context.Context, h *host.Host, cluster string, p Protection, choose func(*delta.History) *delta.Timeline) (first snapshot.Name, failed error) {
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return "", err
	}
	for _, c := range h.StoreConfigs() {
		var history *delta.History
		store, err := h.OpenMounted(c)
		if err == nil {
			history, err = delta.ReadHistory(ctx, store, cluster, delta.HistoryOptions{Trusted: trusted, Now: time.Now(), Period: delta.AllTime})
		}
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		if t := choose(history); t != nil {
			name, err := accept(ctx, store, t, p)
			first = cmp.Or(first, name)
			failed = errors.Join(failed, err)
		}
	}
	if first == "" && failed == nil {
		return "", errNothingToAccept
	}
	return first, failed
}

// accept marks the newest snapshot of a timeline that has no keep marker. Replacing a marker is the last resort,
// because that loses its reason, and some servers do not allow a name to be reused.
func accept(ctx context.Context, store snapshot.Store, t *delta.Timeline, p Protection) (snapshot.Name, error) {
	for _, m := range slices.Backward(t.Snapshots) {
		if err := snapshot.AcceptBreaks(ctx, store, m.Name, p.Reason, p.By); !errors.Is(err, snapshot.ErrExist) {
			return m.Name, err
		}
	}
	name := t.Newest().Name
	if err := snapshot.Unprotect(ctx, store, name); err != nil {
		return "", err
	}
	return name, snapshot.AcceptBreaks(ctx, store, name, p.Reason, p.By)
}
