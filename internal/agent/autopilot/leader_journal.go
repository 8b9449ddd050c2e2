package autopilot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// JournalName is the name of the config whose label contains the journal.
const JournalName = "swarmdr-autopilot"

const (
	journalLabel = "journal"
	// pauseLabel is the cluster label that contains a copy of the pause. No service uses the config,
	// so a cleanup may remove it. The copy applies only while the config is missing, because older
	// versions pause and resume only in the config.
	pauseLabel = "swarmdr.autopilot.pause"
)

// JournalStore is the part of [engine.Client] that stores the journal.
type JournalStore interface {
	lease.Store
	Cluster(ctx context.Context) (engine.Cluster, error)
	SetClusterLabels(ctx context.Context, version uint64, labels map[string]string) error
}

// ReadJournal returns the journal of the swarm. If there is none, the result has only the pause.
func ReadJournal(ctx context.Context, s JournalStore) (membership.Journal, error) {
	j, _, err := readJournal(ctx, s)
	return j, err
}

func readJournal(ctx context.Context, s JournalStore) (j membership.Journal, o lease.Object, err error) {
	o, err = s.ReadLabels(ctx, JournalName)
	if errors.Is(err, lease.ErrNotExist) {
		j.Pause, err = readPauseCopy(ctx, s)
		return j, lease.Object{}, err
	}
	if err != nil {
		return j, o, err
	}
	if err := json.Unmarshal([]byte(o.Labels[journalLabel]), &j); err != nil {
		return j, o, fmt.Errorf("the config %s is not an autopilot journal (%v). Remove that config", JournalName, err)
	}
	return j, o, nil
}

func readPauseCopy(ctx context.Context, s JournalStore) (pause *membership.Pause, err error) {
	cluster, err := s.Cluster(ctx)
	if err != nil || json.Unmarshal([]byte(cluster.Labels[pauseLabel]), &pause) != nil {
		return nil, err // ignore a damaged copy: an error would also block pause and resume
	}
	return pause, nil
}

// UpdateJournal changes the journal by compare-and-set. After a concurrent write, it calls change
// again. If change fails, the journal is not modified.
func UpdateJournal(ctx context.Context, s JournalStore, change func(*membership.Journal) error) error {
	pauseChanged := false
	err := retryConflicts(func() error {
		return updateJournalOnce(ctx, s, func(j *membership.Journal) error {
			before := encodePause(j.Pause)
			err := change(j)
			pauseChanged = encodePause(j.Pause) != before
			return err
		})
	})
	if err != nil || !pauseChanged {
		return err
	}
	return copyPause(ctx, s)
}

func retryConflicts(write func() error) (err error) {
	const tries = 5
	for range tries {
		if err = write(); !errors.Is(err, lease.ErrConflict) && !errors.Is(err, lease.ErrNotExist) {
			break
		}
	}
	return err
}

func updateJournalOnce(ctx context.Context, s JournalStore, change func(*membership.Journal) error) error {
	j, o, err := readJournal(ctx, s)
	if err != nil {
		return err
	}
	if err := change(&j); err != nil {
		return err
	}
	data, err := json.Marshal(j)
	if err != nil {
		return fmt.Errorf("encode the journal: %w", err)
	}
	o.Labels = map[string]string{journalLabel: string(data)}
	if o.ID == "" {
		return s.CreateLabels(ctx, JournalName, o.Labels)
	}
	return s.UpdateLabels(ctx, o)
}

// copyPause brings the copy of the pause up to date. It reads the cluster before the journal,
// so that it cannot overwrite the copy of a newer pause.
func copyPause(ctx context.Context, s JournalStore) error {
	return retryConflicts(func() error {
		cluster, err := s.Cluster(ctx)
		if err != nil {
			return err
		}
		j, err := ReadJournal(ctx, s)
		pause := encodePause(j.Pause)
		if err != nil || pause == cluster.Labels[pauseLabel] {
			return err
		}
		labels := maps.Collect(maps.All(cluster.Labels))
		labels[pauseLabel] = pause
		if pause == "" {
			delete(labels, pauseLabel)
		}
		return s.SetClusterLabels(ctx, cluster.Version, labels)
	})
}

func encodePause(p *membership.Pause) string {
	if p == nil {
		return ""
	}
	data, _ := json.Marshal(p) // the journal with this pause is encoded too
	return string(data)
}
