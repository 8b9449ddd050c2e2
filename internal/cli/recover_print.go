package cli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// printPlan writes a plan for the operator to confirm. flags are added to the printed run command.
func printPlan(w io.Writer, p *recovery.Plan, data dataPlan, flags string, verbose bool) error {
	d := &details{verbose: verbose}
	if p.Situation == recovery.ManagerBroken || p.Situation == recovery.StaleNodes {
		return printRepairPlan(w, p, data, flags, d)
	}
	var b strings.Builder
	e := p.Evidence
	printPlanSummary(&b, p, data, flags)
	fmt.Fprintln(&b, "SITUATION")
	fmt.Fprintf(&b, "  survivor  %s, node %s, %s\n", e.Hostname, e.Contents.NodeID, e.Contents.Address)
	fmt.Fprintf(&b, "  cluster   %s\n", e.Contents.ClusterID)
	fmt.Fprintf(&b, "  engine    %s\n", sanitize.Text(describeEngine(&e, d)))
	fmt.Fprintf(&b, "  log       term %d, index %d, %s\n", e.Contents.Term, e.Contents.Index, describeAutolock(&e))
	var counts []string
	for _, kind := range []string{"service", "secret", "config", "network", "node"} {
		counts = append(counts, words.Count(e.Contents.Objects[kind], kind, kind+"s"))
	}
	fmt.Fprintf(&b, "  objects   %s\n", strings.Join(counts, ", "))
	printSnapshot(&b, p)
	printOthers(&b, p, d)
	printRepairs(&b, &e)
	if e.Rewind == nil {
		printTail(&b, p)
	}
	d.printHint(&b)
	if err := printRewind(&b, &e); err != nil {
		return err
	}
	printIdentities(&b, p)
	printServicePlan(&b, p, data)
	fmt.Fprintf(&b, "\nPLAN  %s: %s\n", p.Method, p.Why)
	for i, step := range p.Steps {
		fmt.Fprintf(&b, "  %d. %s\n", i+1, sanitize.Text(step.Text))
	}
	printWarnings(&b, p)
	printExpired(&b, &e)
	printConfirm(&b, p, flags)
	_, err := io.WriteString(w, b.String())
	return err
}

func describeEngine(e *recovery.Evidence, d *details) string {
	if e.EngineError != "" {
		return d.with("unreachable", e.EngineError)
	}
	return strings.TrimSpace(fmt.Sprintf("%s, %s %s", e.Engine.Engine, e.Engine.State, e.Engine.Error))
}

func describeAutolock(e *recovery.Evidence) string {
	if e.Contents.Autolock {
		return "autolocked, the unlock key is correct (" + e.Contents.KeyFingerprint + ")"
	}
	return "not autolocked"
}

func describeManager(m recovery.Manager, d *details) string {
	if m.Error != "" {
		return d.with("unreachable", m.Error)
	}
	return m.Status.State
}

func printTail(b *strings.Builder, p *recovery.Plan) {
	tail := p.Evidence.Tail
	if len(tail) == 0 {
		fmt.Fprintln(b, "  tail      none: every entry is committed on disk")
		return
	}
	fate := "kept, because acknowledged writes may be among them"
	if p.DiscardTail {
		fate = "LOST because of --discard-tail"
	}
	fmt.Fprintf(b, "  tail      %s beyond the commit index %d on disk: %s\n", words.Count(len(tail), "entry", "entries"), p.Evidence.Contents.Commit, fate)
	for _, t := range tail {
		fmt.Fprintf(b, "            %d  %s\n", t.Index, sanitize.Text(t.What))
	}
}

func printWarnings(b *strings.Builder, p *recovery.Plan) {
	printFences(b, p)
	for i, text := range p.Warnings {
		if i == 0 {
			fmt.Fprintln(b)
		}
		fmt.Fprintf(b, "  ! %s\n", sanitize.Text(text))
	}
	printWorkers(b, p)
}

// journalFormat controls the output of printJournal.
type journalFormat struct {
	json bool
	// omitDone leaves out the finished steps, which a run has printed as its progress.
	omitDone bool
}

// printJournal writes the progress of a recovery. flags are added to the printed rollback command.
func printJournal(w io.Writer, j *recovery.Journal, flags string, format journalFormat) error {
	if format.json {
		return terminal.WriteJSON(w, j)
	}
	var b strings.Builder
	state := "unfinished: run the same command again"
	if j.Undo != nil {
		state = "rolled back"
	} else if !j.Finished.IsZero() {
		state = "finished after " + units.Seconds(j.Finished.Sub(j.Begun))
	}
	fmt.Fprintf(&b, "recovery %s, %s, %s\n", j.Plan.Token, planLabel(&j.Plan), state)
	for i, step := range j.Plan.Steps {
		if !j.IsDone(i) {
			fmt.Fprintf(&b, "  [ ] %s\n", step.Text)
		} else if !format.omitDone {
			fmt.Fprintf(&b, "  [x] %s\n", step.Text)
		}
	}
	if j.Aside != "" && j.Undo == nil {
		fmt.Fprintf(&b, "The old directory is kept as %s\n", j.Aside)
	}
	printNextSteps(&b, j)
	printRollback(&b, j, flags)
	if j.Undo == nil {
		printWorkers(&b, &j.Plan)
	}
	printProblems(&b, j)
	_, err := io.WriteString(w, b.String())
	return err
}

// printRepairs reports an old snapshot's key, a damaged log and an expired certificate.
func printRepairs(b *strings.Builder, e *recovery.Evidence) {
	if e.Snapshot != nil && e.Contents.Autolock {
		fmt.Fprintf(b, "  key       the swarm will use the snapshot's unlock key, %s, and not any later key\n", e.Contents.KeyFingerprint)
	}
	if d := e.Damage; d != nil {
		fmt.Fprintf(b, "  damage    %s at byte %d: %s; LOST after it: at least %s\n", d.File, d.Offset, d.What, words.Count(d.Lost, "entry", "entries"))
	}
	if c := e.Certificate; c.State == recovery.Expired {
		fmt.Fprintf(b, "  expired   the node certificate, at %s\n", units.Timestamp(c.NotAfter))
	}
}

// printExpired names the nodes whose certificates the recovery cannot renew.
func printExpired(b *strings.Builder, e *recovery.Evidence) {
	var names []string
	for _, n := range e.ExpiredNodes {
		if !n.Manager {
			names = append(names, n.Hostname)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(b, "\nAccording to the log, these workers have expired certificates too: %s.\nEach of them must leave the swarm and rejoin.\n", words.List(names))
	}
}

func printRewind(b *strings.Builder, e *recovery.Evidence) error {
	r := e.Rewind
	if r == nil {
		return nil
	}
	fmt.Fprintf(b, "\nREWIND  to index %d, %s before the end of the log\n", r.Index, words.Count(int(r.Last-r.Index), "entry", "entries"))
	if r.Note != "" {
		fmt.Fprintf(b, "  %s\n", r.Note)
	}
	fmt.Fprintf(b, "  lost (created since):     %s\n", countByKind(r.Lost))
	fmt.Fprintf(b, "  restored (removed since): %s\n", countByKind(r.Back))
	fmt.Fprintf(b, "  reverted (changed since): %s\n\n", countByKind(r.Reverted))
	return printChanges(b, r.Changes)
}

func countByKind(objects []recovery.ObjectRef) string {
	counts := map[string]int{}
	for _, o := range objects {
		counts[string(o.Kind)]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, words.Count(counts[kind], kind, kind+"s"))
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}
