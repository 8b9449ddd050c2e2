package cli

import (
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// printSnapshot names the snapshot to recover from when no manager is left, and what is
// lost.
func printSnapshot(b *strings.Builder, p *recovery.Plan) {
	e := &p.Evidence
	f := e.Snapshot
	if f == nil {
		return
	}
	fmt.Fprintf(b, "  snapshot  %s, %s old, engine %s\n", f.Name, age(f.Created), f.Engine)
	if f.Store != "" {
		fmt.Fprintf(b, "  store     %s\n", f.Store)
	}
	if f.Timeline != "" && f.Timeline != snapshot.InitialTimeline {
		fmt.Fprintf(b, "  timeline  %s\n", f.Timeline)
	}
	if from := f.TakenFrom; from != nil {
		fmt.Fprintf(b, "  this host has the %s of %s, and keeps that node ID and its labels; the snapshot is from %s\n", f.RecognizedBy, sanitize.Text(e.Hostname), sanitize.Text(from.Hostname))
	}
	last := fmt.Sprintf("%d, at %s", e.Contents.Index, units.Timestamp(f.Created))
	if r := f.Replayed; r != nil {
		fmt.Fprintf(b, "  replayed  %s\n", r)
		if last = fmt.Sprint(r.Index); !r.Time.IsZero() {
			last += fmt.Sprintf(", which is %s old", age(r.Time))
		}
	}
	fmt.Fprintf(b, "  LOST      everything written after index %s%s\n", last, describeKnownLoss(p))
	if id := f.LocalCluster; id != "" && id != e.Contents.ClusterID {
		fmt.Fprintf(b, "  directory %s is of ANOTHER SWARM, %s\n", e.Dir, id)
	}
	if f.LocalError != "" {
		fmt.Fprintf(b, "  directory %s holds a log that cannot be read: %s\n", e.Dir, f.LocalError)
	} else if f.Local != nil {
		fmt.Fprintf(b, "  directory %s ends at index %d, term %d, and is set aside\n", e.Dir, f.Local.Index, f.Local.Term)
	}
}

// describeKnownLoss describes how many entries are lost, if a known log has them.
func describeKnownLoss(p *recovery.Plan) string {
	n := p.KnownLost()
	switch {
	case n == 0:
		return ""
	case n == 1:
		return ": 1 entry at least"
	}
	return fmt.Sprintf(": %d entries at least", n)
}

// printWorkers explains how workers find managers that have moved. If the addresses are
// unchanged, workers reconnect by themselves.
func printWorkers(b *strings.Builder, p *recovery.Plan) {
	addrs := p.NewAddresses()
	if len(addrs) == 0 {
		return
	}
	fmt.Fprintf(b, "\nThe address changes from %s to %s. Workers know the old\naddresses only. ", p.Evidence.Contents.Address, p.Address)
	if len(p.Evidence.Workers) == 0 {
		fmt.Fprintln(b, "The log has none.")
		return
	}
	var names []string
	for _, w := range p.Evidence.Workers {
		names = append(names, w.Hostname)
	}
	fmt.Fprintf(b, "Once this is done, copy the swarmdr binary to each of\nthem, %s, and run this there:\n  swarmdr recover worker --managers %s\n", strings.Join(names, ", "), strings.Join(addrs, ","))
}

// printRollback explains how to roll back while that is still possible.
func printRollback(b *strings.Builder, j *recovery.Journal, flags string) {
	switch u := j.Undo; {
	case u != nil && u.Finished.IsZero():
		fmt.Fprintf(b, "it is being rolled back; to go on: swarmdr recover rollback --confirm %s%s\n", j.Plan.Token, flags)
		printDeparted(b, u.Departed, "after it", flags)
	case u != nil:
		fmt.Fprintf(b, "rolled back at %s: %s is as it was\n", units.Timestamp(u.Finished), j.Plan.Evidence.Dir)
		if u.Kept != "" {
			fmt.Fprintf(b, "the recovered directory is %s\n", u.Kept)
		}
		if j.Plan.Evidence.Contents.Autolock && j.Plan.Situation == recovery.QuorumLost {
			b.WriteString("dockerd came up locked: `swarmdr key unlock`, once a majority of the managers is back\n")
		}
		printDeparted(b, u.Departed, "now", flags)
	case j.Revocable():
		fmt.Fprintf(b, "to roll it back, until the first manager has joined: swarmdr recover rollback --confirm %s%s\n", j.Plan.Token, flags)
		printDeparted(b, j.Departed(), "after it", flags)
	case j.Finished.IsZero() && !j.Joining:
		printDeparted(b, j.Departed(), "instead of going on", flags)
	}
}

// printDeparted lists what rolling back a rewind does not restore, and the command that
// restores it.
func printDeparted(b *strings.Builder, d *recovery.Departed, when, flags string) {
	if d == nil {
		return
	}
	fmt.Fprintf(b, "%s\n%s, to bring them back with all that the swarm had: %s%s\nadd --rewind-to to rewind it after all\n", d, when, d.Next, flags)
}

func printRollbackHint(s *terminal.Streams, j *recovery.Journal, flags string) {
	if j == nil {
		return
	}
	var b strings.Builder
	printRollback(&b, j, flags)
	fmt.Fprint(s.Err, b.String())
}
