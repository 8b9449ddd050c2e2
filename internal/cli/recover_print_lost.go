package cli

import (
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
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
	fmt.Fprintf(b, "  snapshot  %s, %s old, Docker %s\n", f.Name, age(f.Created), f.Engine)
	if f.Store != "" {
		fmt.Fprintf(b, "  store     %s\n", f.Store)
	}
	if f.Timeline != "" && f.Timeline != snapshot.InitialTimeline {
		fmt.Fprintf(b, "  timeline  %s\n", f.Timeline)
	}
	if from := f.TakenFrom; from != nil && (f.RecognizedBy == recovery.ByOption || f.RecognizedBy == recovery.ByElimination) {
		fmt.Fprintf(b, "  this host gets the node ID and the labels of %s; the snapshot is from %s\n", sanitize.Text(e.Hostname), sanitize.Text(from.Hostname))
	} else if from != nil {
		fmt.Fprintf(b, "  this host has the %s of %s, and keeps that node ID and its labels; the snapshot is from %s\n", f.RecognizedBy, sanitize.Text(e.Hostname), sanitize.Text(from.Hostname))
	}
	last := fmt.Sprintf("%d, at %s", e.Contents.Index, units.Timestamp(f.Created))
	if r := f.Replayed; r != nil {
		fmt.Fprintf(b, "  replayed  %s\n", r)
		last = fmt.Sprint(r.Index)
		if !r.Time.IsZero() {
			last += fmt.Sprintf(", at %s (%s ago)", units.Timestamp(r.Time), age(r.Time))
		}
	}
	fmt.Fprintf(b, "  LOST      everything written after index %s%s\n", last, describeKnownLoss(p))
	if id := f.LocalCluster; id != "" && id != e.Contents.ClusterID {
		fmt.Fprintf(b, "  directory %s belongs to ANOTHER SWARM, %s\n", e.Dir, id)
	}
	if f.LocalError != "" {
		fmt.Fprintf(b, "  directory %s has an unreadable log: %s\n", e.Dir, f.LocalError)
	} else if f.Local != nil {
		fmt.Fprintf(b, "  directory %s ends at index %d, term %d, and will be renamed and kept\n", e.Dir, f.Local.Index, f.Local.Term)
	}
}

// describeKnownLoss describes how many entries are lost, if a known log has them.
func describeKnownLoss(p *recovery.Plan) string {
	n := p.KnownLost()
	if n == 0 {
		return ""
	}
	return ": at least " + words.Count(n, "entry", "entries")
}

// printWorkers explains how workers find managers that have moved. If the addresses are
// unchanged, workers reconnect by themselves.
func printWorkers(b *strings.Builder, p *recovery.Plan) {
	addrs := p.NewAddresses()
	if len(addrs) == 0 {
		return
	}
	var names []string
	for _, w := range p.Evidence.Workers {
		if !p.Evidence.Replaces(w.NodeID) {
			names = append(names, w.Hostname)
		}
	}
	if len(names) == 0 && len(p.Evidence.Workers) > 0 {
		return
	}
	fmt.Fprintf(b, "\nThe address changes from %s to %s. Workers know only the old addresses.\n", p.Evidence.Contents.Address, p.Address)
	if len(names) == 0 {
		fmt.Fprintln(b, "The log lists no workers.")
		return
	}
	fmt.Fprintf(b, "After the recovery, copy the swarmdr binary to %s, and run this there:\n  swarmdr recover worker --managers %s\n", words.List(names), strings.Join(addrs, ","))
}

// printRollback explains how to roll back while that is still possible.
func printRollback(b *strings.Builder, j *recovery.Journal, flags string) {
	u := j.Undo
	switch {
	case u != nil && u.Finished.IsZero():
		fmt.Fprintf(b, "The rollback is unfinished. To resume it: swarmdr recover rollback --confirm %s%s\n", j.Plan.Token, flags)
		printDeparted(b, u.Departed, "After the rollback", flags)
	case u != nil:
		fmt.Fprintf(b, "The recovery was rolled back at %s. %s is restored.\n", units.Timestamp(u.Finished), j.Plan.Evidence.Dir)
		if u.Kept != "" {
			fmt.Fprintf(b, "The recovered directory is kept as %s\n", u.Kept)
		}
		if j.Plan.Evidence.Contents.Autolock && j.Plan.Situation == recovery.QuorumLost {
			b.WriteString("dockerd is locked. Run `swarmdr key unlock` once a majority of the managers is running.\n")
		}
		if !u.GossipChecked && j.Plan.Situation != recovery.AllLost {
			b.WriteString("The overlay networks cannot be checked without a quorum. When it is back, run `swarmdr status`.\n")
		}
		printDeparted(b, u.Departed, "Now", flags)
	case j.Revocable():
		fmt.Fprintf(b, "To roll back (possible until another manager joins): swarmdr recover rollback --confirm %s%s\n", j.Plan.Token, flags)
		printDeparted(b, j.Departed(), "After the rollback", flags)
	case j.Recovered().IsZero() && !j.Joining:
		printDeparted(b, j.Departed(), "Instead of resuming", flags)
	}
}

// printDeparted lists what rolling back a rewind does not restore, and the command that
// restores it.
func printDeparted(b *strings.Builder, d *recovery.Departed, when, flags string) {
	if d == nil {
		return
	}
	fmt.Fprintf(b, "%s\n%s, to rejoin them with the swarm's full state: %s%s\nAdd --rewind-to if you still want to rewind.\n", d, when, d.Next, flags)
}

func printRollbackHint(s *terminal.Streams, j *recovery.Journal, flags string) {
	if j == nil {
		return
	}
	var b strings.Builder
	printRollback(&b, j, flags)
	fmt.Fprint(s.Err, b.String())
}
