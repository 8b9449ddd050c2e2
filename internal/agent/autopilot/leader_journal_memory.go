package autopilot

import (
	"context"
	"encoding/json"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// journalMemory is the last journal with steps that this agent has seen. It replaces a config that was
// removed.
type journalMemory struct {
	// history identifies the node, its cluster and the last recovery.
	history [3]string
	version uint64 // version of the cluster object
	journal []byte
	// missed counts the consecutive observations in which the swarm lacked the journal.
	missed int
}

// fill copies the cached journal into j if j has no steps, and reports whether it did. It keeps the
// pause of j, which is newer than the cached pause.
func (m *journalMemory) fill(j *membership.Journal) bool {
	var old membership.Journal
	if len(j.Events) > 0 || json.Unmarshal(m.journal, &old) != nil {
		return false
	}
	old.Pause = j.Pause
	*j = old
	return true
}

func (m *journalMemory) keep(j membership.Journal) {
	if len(j.Events) > 0 {
		m.journal, _ = json.Marshal(j) // it was decoded from JSON, or written as JSON
	}
}

// restoreJournal completes the journal of a view if its config was removed. In act mode it also repairs
// the config and the copy of the pause.
func (p *Pilot) restoreJournal(ctx context.Context, v *membership.View, cluster engine.Cluster) {
	m := &p.memory
	if history := [3]string{v.Self, cluster.ID, cluster.Labels[snapshot.TimelineLabel]}; history != m.history || cluster.Version < m.version {
		*m = journalMemory{history: history}
	}
	m.version = cluster.Version
	if !m.fill(&v.Journal) {
		m.missed = 0
		m.keep(v.Journal)
	} else if m.missed++; m.missed == 1 {
		p.o.Log.Warn("the config with the autopilot's journal was removed; this agent continues with its own copy", "config", JournalName)
	}
	var err error
	switch {
	case !p.o.Config().Autopilot.Acts():
	case m.missed > 0 && v.Leads(), m.missed > 1: // the leader goes first, because its copy is the newest
		err = p.updateJournal(ctx, func(*membership.Journal) error { return nil })
	case v.Leads() && encodePause(v.Journal.Pause) != cluster.Labels[pauseLabel]:
		err = copyPause(ctx, p.o.Engine)
	}
	if err != nil && ctx.Err() == nil {
		p.o.Log.Warn("cannot repair the autopilot's journal", "err", err)
	}
}

// updateJournal is UpdateJournal for a config that may be removed at any time.
func (p *Pilot) updateJournal(ctx context.Context, change func(*membership.Journal) error) error {
	var written membership.Journal
	err := UpdateJournal(ctx, p.o.Engine, func(j *membership.Journal) error {
		p.memory.fill(j)
		err := change(j)
		written = *j
		return err
	})
	if err == nil {
		p.memory.keep(written)
	}
	return err
}
