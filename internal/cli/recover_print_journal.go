package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// journalFormat controls the output of printJournal.
type journalFormat struct {
	json bool
	// omitDone leaves out the finished steps, which a run has printed as its progress.
	omitDone bool
}

// printJournal writes the progress of a recovery, and ends with its verdict and what is left to do. flags are
// added to the printed rollback command.
func printJournal(s *terminal.Streams, j *recovery.Journal, flags string, format journalFormat) error {
	if format.json {
		return terminal.WriteJSON(s.Out, j)
	}
	b := newSheet(s)
	for i, step := range j.Plan.Steps {
		if !j.IsDone(i) {
			b.WriteString(b.screen.Field("  [ ]", 6, terminal.Plain, step.Text))
		} else if !format.omitDone {
			b.WriteString(b.screen.Field("  [x]", 6, terminal.Plain, step.Text))
		}
	}
	b.WriteString("\n")
	b.fieldf("Recovery", "%s, begun at %s", j.Plan.Token, units.Time(j.Begun))
	if j.Aside != "" && j.Undo == nil {
		b.field("Recovery", "The old directory is kept as "+j.Aside)
	}
	isRecovered := j.Undo == nil && !j.Recovered().IsZero()
	if isRecovered {
		printKeptData(b, &j.Plan)
		printAudit(b, j)
		printKeyAdvice(b, &j.Plan)
	}
	printRollback(b, j, flags)
	if j.Undo == nil {
		printOutcome(b, j)
	}
	if j.Undo == nil || j.Undo.GossipChecked {
		printProblems(b, j.Problems)
	}
	if isRecovered {
		printNextSteps(b, j)
		printCleanup(b, j)
	}
	_, err := io.WriteString(s.Out, b.String())
	return err
}

func printOutcome(b *sheet, j *recovery.Journal) {
	b.gap()
	finished := "The recovery finished after " + units.Seconds(j.Finished.Sub(j.Begun))
	switch {
	case j.IsUnfinished() && j.IsRunning():
		b.styled("warning", terminal.Warning, "The recovery is still running.")
	case j.Finished.IsZero():
		b.styled("warning", terminal.Warning, "The recovery is unfinished. If it has stopped, repeat its command to continue.")
	case len(j.Problems) > 0:
		b.styled("warning", terminal.Warning, finished+", but "+words.Count(len(j.Problems), "problem needs", "problems need")+" attention.")
	default:
		b.styled("ok", terminal.Good, finished+".")
	}
}

// printProblems gives a few problems commands of their own, which can be copied. Many share one remedy.
func printProblems(b *sheet, all []recovery.Problem) {
	const maxSeparate = 3
	remedy := func(p recovery.Problem) string {
		if len(all) <= maxSeparate || b.verbose {
			return p.Remedy
		}
		return maskService(p.Remedy, p.Service)
	}
	for _, group := range groupInOrder(all, remedy) {
		var reasons []remark
		for _, p := range group {
			if p.Service == "" {
				reasons = append(reasons, remark{text: "node " + p.Node + ": " + p.Reason})
			} else {
				reasons = append(reasons, remarkOn(p.Service, p.Reason))
			}
		}
		b.gap()
		b.remarks("Problem", reasons)
		if len(group) == 1 {
			b.field("To do", group[0].Remedy)
		} else {
			b.field("To do", remedy(group[0]))
		}
	}
}

func printKeyAdvice(b *sheet, p *recovery.Plan) {
	e := &p.Evidence
	onlyWorkers := len(e.NewWorkers) > 0 && p.Situation == recovery.StaleNodes
	if onlyWorkers || !e.Contents.Autolock {
		return
	}
	if e.Snapshot != nil {
		b.fieldf("Unlock key", "The swarm uses the snapshot's unlock key, %s. Later keys do not unlock it.", e.Contents.KeyFingerprint)
	}
	b.field("Unlock key", "Anyone with the old managers' disks may have the unlock key. To change it, run `swarmdr key rotate`.")
}

// printNextSteps lists what is left to do, apart from the problems.
func printNextSteps(b *sheet, j *recovery.Journal) {
	if j.Unproven != "" {
		b.field("Warning", "Failover was not verified: "+j.Unproven)
	}
	for _, f := range j.Plan.Held() {
		first := ""
		if f.NodeID == j.Plan.Evidence.Contents.NodeID {
			first = "This host is that node now, so rename the old swarm directory there first. "
		}
		b.fieldf("To do", "The agent of %s keeps its dockerd stopped. %sTo start dockerd, log in to %[1]s and run `swarmdr recover unfence`.", f.Name, first)
	}
	for _, id := range j.Plan.Identities {
		if slices.Contains(j.LostIDs, id.NodeID) {
			b.fieldf("To do", "%s could not keep its node ID %s. Update that ID in your stack files.", id.Name, id.NodeID)
		}
	}
	if !slices.ContainsFunc(j.Problems, recovery.Problem.NeedsRedirect) {
		printWorkers(b, "To do", &j.Plan, j.Redirected)
	}
	printPromotions(b, "To do", &j.Plan)
}

// printCleanup lists the access that only the recovery has needed. A repeated run needs it again.
func printCleanup(b *sheet, j *recovery.Journal) {
	remove := "Remove"
	if j.Finished.IsZero() || len(j.Problems) > 0 {
		remove = "When nothing else is left to do, remove"
	}
	for _, arg := range j.Args {
		name, path, _ := splitArg(arg)
		isStream := path == "-" || path == "/dev/stdin" || strings.Contains(path, "/fd/")
		if name == "kit" && path != "" && !isStream {
			b.fieldf("To do", "%s the recovery kit %s from this host. Keep a copy elsewhere.", remove, shellQuote(path))
		}
	}
	if hosts := j.Plan.SudoRules; len(hosts) > 0 {
		b.fieldf("To do", "%s the recovery's sudo rule. On %s, run `sudo rm %s`.", remove, words.List(hosts), engine.SudoRuleFile)
	}
}

// printRollback explains how to roll back while that is still possible.
func printRollback(b *sheet, j *recovery.Journal, flags string) {
	u := j.Undo
	command := "swarmdr recover rollback --confirm " + j.Plan.Token + flags
	switch {
	case u != nil && u.Finished.IsZero():
		b.field("Rollback", "The rollback is unfinished. To resume it:")
		b.command(command)
		printDeparted(b, u.Departed, "After the rollback", flags)
	case u != nil:
		b.fieldf("Rollback", "The recovery was rolled back at %s. %s is restored.", units.Time(u.Finished), j.Plan.Evidence.Dir)
		if u.Kept != "" {
			b.field("Rollback", "The recovered directory is kept as "+u.Kept)
		}
		if j.Plan.Evidence.Contents.Autolock && j.Plan.Situation == recovery.QuorumLost {
			b.field("To do", "dockerd is locked. Once a majority of the managers is running, run `swarmdr key unlock`.")
		}
		if !u.GossipChecked && j.Plan.Situation != recovery.AllLost {
			b.field("To do", "The overlay networks cannot be checked without a quorum. When it is back, run `swarmdr status`.")
		}
		printDeparted(b, u.Departed, "Now", flags)
	case j.Revocable():
		b.field("Rollback", "Only if you want to undo the recovery (possible until another manager joins):")
		b.command(command)
		printDeparted(b, j.Departed(), "After the rollback", flags)
	case j.Recovered().IsZero() && !j.Joining:
		printDeparted(b, j.Departed(), "Instead of resuming", flags)
	}
}

// printDeparted lists what rolling back a rewind does not restore, and the command that
// restores it.
func printDeparted(b *sheet, d *recovery.Departed, when, flags string) {
	if d == nil {
		return
	}
	b.field("Managers", d.String(), when+", to rejoin them with the swarm's full state:")
	b.command(d.Next + flags)
	b.field("Managers", "Add --rewind-to if you still want to rewind.")
}

func printRollbackHint(s *terminal.Streams, j *recovery.Journal, flags string) {
	if j == nil {
		return
	}
	b := &sheet{screen: s.ErrScreen}
	printRollback(b, j, flags)
	fmt.Fprint(s.Err, b.String())
}
