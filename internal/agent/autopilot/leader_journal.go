package autopilot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// JournalName is the name of the config whose label holds the journal.
const JournalName = "swarmdr-autopilot"

const journalLabel = "journal"

// ReadJournal returns the journal of the swarm, an empty one if there is none.
func ReadJournal(ctx context.Context, s lease.Store) (membership.Journal, error) {
	j, _, err := readJournal(ctx, s)
	return j, err
}

func readJournal(ctx context.Context, s lease.Store) (j membership.Journal, o lease.Object, err error) {
	o, err = s.ReadLabels(ctx, JournalName)
	if errors.Is(err, lease.ErrNotExist) {
		return j, lease.Object{}, nil
	}
	if err != nil {
		return j, o, err
	}
	if err := json.Unmarshal([]byte(o.Labels[journalLabel]), &j); err != nil {
		return j, o, fmt.Errorf("the config %s is not a journal of the autopilot, remove it: %v", JournalName, err)
	}
	return j, o, nil
}

// UpdateJournal changes the journal by compare-and-set. If somebody else writes in between,
// it calls change again. An error of change leaves the journal as it is.
func UpdateJournal(ctx context.Context, s lease.Store, change func(*membership.Journal) error) error {
	const tries = 5
	var err error
	for range tries {
		if err = updateJournalOnce(ctx, s, change); !errors.Is(err, lease.ErrConflict) {
			break
		}
	}
	return err
}

func updateJournalOnce(ctx context.Context, s lease.Store, change func(*membership.Journal) error) error {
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
