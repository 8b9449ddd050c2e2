package cli

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// withCutOffHint adds both remedies to the refusal of a manager that is cut off.
func withCutOffHint(c *cobra.Command, s *terminal.Streams, err error) error {
	refusal, ok := errors.AsType[restore.CutOffError](err)
	if !ok {
		return err
	}
	command := "swarmdr recover plan --fenced " + shellQuote(strings.Join(refusal.Unfenced, ",")) + repeatFlags(c, newRecoverPlanCommand(s))
	return hinted{err, describeReturn(refusal) + ". Only if they have been lost since, and stay off, run `" + command + "`"}
}

// describeReturn says how a manager that is cut off gets back to the others.
func describeReturn(refusal restore.CutOffError) string {
	d := refusal.Diagnosis
	check := "check " + words.List(refusal.Unreachable) + " first, with `swarmdr status` there. If they run, "
	switch {
	case d.Step == reach.LeaveFork:
		through := &recovery.Peer{Hostname: d.Target.Name, Addr: d.Target.Addr}
		if !cause.IPOf(through.Addr).IsGlobalUnicast() { // the swarm may list a loopback address
			through.Addr = placeholderOf(recovery.OldNode{Name: through.Hostname})
		}
		rejoin := &restore.Move{Replace: []string{d.Self.Name}, Through: through}
		return check + "first stop dockerd here with `systemctl stop docker.socket docker`, or this manager will overwrite their state. " +
			"Then repair the network between the managers (port 2377/tcp), and run `swarmdr recover plan" + formatArgs(moveArgs(rejoin)) + "`"
	case d.Step == reach.PlanThere && d.Self.HasMoved:
		return bringUpAddress + ". If the address has changed for good, " + planThere(d) + ", because the other managers have newer logs"
	}
	return check + "repair the network between the managers (port 2377/tcp), and this manager returns by itself"
}

func planThere(d reach.Diagnosis) string {
	text := "on " + cmp.Or(d.Target.Name, "one of them") + " run `swarmdr recover plan`"
	if d.Self.HasMoved {
		text += ", and answer with the new address of " + d.Self.Name
	}
	return text
}

// withRemedy gives a refusal the next step of the diagnosis, where that says more than the usual hint.
func withRemedy(err error, d reach.Diagnosis) error {
	if errors.Is(err, recovery.ErrBehind) && d.Step == reach.PlanThere && d.Self.ID != "" {
		return hinted{err, "acknowledged writes may exist only in the newer log, so " + planThere(d) + ". To discard that log, add --behind NAME"}
	}

	problem, steps := reach.Explain(d.Absent()...)
	switch {
	case d.Step != reach.Repair || problem == "":
		return err
	case errors.Is(err, recovery.ErrQuorumAlive):
		return hinted{err, problem + ". " + steps.String()}
	case errors.Is(err, recovery.ErrVotersNeedAttention):
		return hinted{err, "a repair keeps the newest data. " + steps.String() + ". To replace a node instead, add" + replacementFlags(d.Absent())}
	}
	return err
}

func replacementFlags(nodes []reach.Node) (flags string) {
	for _, n := range nodes {
		old := recovery.OldNode{Name: n.Name, Manager: n.Role == reach.Voter}
		flags += " --" + roleOf(old) + " " + shellQuote(n.Name+"="+sshURL(placeholderOf(old)))
	}
	return flags
}

// describeDisconnect has no final period.
func describeDisconnect(names []string) string {
	return "The swarm still lists " + words.List(names) + " as working. To replace a node, first stop its dockerd with " +
		"`systemctl stop docker.socket docker`, or switch it off. Then wait until `docker node ls` shows it as Down"
}

// printFailedDisks says what comes before a replacement.
func printFailedDisks(b *sheet, d reach.Diagnosis) {
	failed := slices.DeleteFunc(d.Absent(), func(n reach.Node) bool { return !n.DiskFails })
	if len(failed) == 0 {
		return
	}
	text := "If you can repair a disk, do that instead, because its data is newer than any backup."
	if connected := slices.DeleteFunc(failed, func(n reach.Node) bool { return n.Link != reach.LinkUp }); len(connected) > 0 {
		text += " " + describeDisconnect(reach.Names(connected)) + "."
	}
	b.paragraph(text)
	b.gap()
}

// printDiagnosis comes before the questions, because a survivor cannot tell a lost manager from one that is cut off.
func printDiagnosis(b *sheet, q *restore.Question) {
	d := q.Diagnosis
	if problem, steps := reach.Explain(d.Absent()...); problem != "" {
		if d.Step == reach.Repair {
			problem += ". " + steps.String()
		}
		b.paragraph(problem + ".")
		b.gap()
	}
	printFailedDisks(b, d)

	var silent []string
	for _, old := range q.Open() {
		switch n := d.Node(old.NodeID); {
		case n.State() != reach.Silent:
		case n.Role == reach.Promoted:
			b.paragraph(old.Name + " has the manager role, but no vote. If its host still runs, as after a promotion that is stuck, it can rejoin with its data.")
			b.gap()
		case n.Role == reach.Voter:
			silent = append(silent, old.Name)
		}
	}
	if !q.HasSurvivor || d.Self.HasMoved || len(silent) == 0 {
		return
	}
	text := "This manager cannot reach " + words.List(silent)
	if d.MayBeCutOff() {
		text += ", which may still have a quorum"
	}
	b.paragraph(text + ". Check there first. Do not replace a manager that is only cut off: repair the network (port 2377/tcp), and it returns with its data.")
	b.gap()
}
