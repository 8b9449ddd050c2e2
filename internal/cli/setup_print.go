package cli

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const setupIndent = 10

// setupPrinter prints the steps and the result of a setup. In JSON it prints only the result.
type setupPrinter struct {
	s      *terminal.Streams
	asJSON bool
}

func (p setupPrinter) field(label, text string) { p.styled(label, terminal.Plain, text) }
func (p setupPrinter) warn(text string)         { p.styled("Note", terminal.Warning, text) }

func (p setupPrinter) styled(label string, style terminal.Style, text string) {
	if !p.asJSON {
		fmt.Fprint(p.s.Out, p.s.Screen.Field(label, setupIndent, style, text))
	}
}

func (p setupPrinter) result(r *setup.Result, dryRun bool) error {
	switch {
	case p.asJSON:
		return terminal.WriteJSON(p.s.Out, r)
	case dryRun:
		p.files(r.Files)
	case r.Prefix != "":
		p.workerSteps(r)
	default:
		p.nextSteps(r)
	}
	return nil
}

func (p setupPrinter) files(files []setup.FileResult) {
	for _, f := range files {
		state := "unchanged"
		if f.Changed {
			state = "would be written"
		}
		fmt.Fprintf(p.s.Out, "\n--- %s, mode %04o, %s\n%s", f.Path, f.Kind.Mode(), state, cmp.Or(f.Text, "("+string(f.Kind)+", not shown)\n"))
	}
	fmt.Fprintln(p.s.Out)
	p.field("Dry run", "nothing was changed. A real run also tests the store and, on a manager, lists the signers.")
}

func (p setupPrinter) workerSteps(r *setup.Result) {
	fmt.Fprintln(p.s.Out)
	if !r.Changed {
		p.field("Done", "nothing needed to change")
		return
	}
	if r.NoAgent {
		p.field("To do", "start `swarmdr agent` here. The managers call it to back up this worker's data")
	}
	if r.Volumes == workload.AllData {
		p.field("Done", "the managers back up this worker's data once they are set up with --volumes all. `swarmdr status` there shows when")
		return
	}
	p.field("To do", "run `swarmdr setup --volumes all` here and on each manager, or give your services the label swarmdr.backup=true")
}

func (p setupPrinter) nextSteps(r *setup.Result) {
	if !r.Notifies && r.Changed {
		p.warn("nobody is notified if backups fail or the quorum is lost. Run `swarmdr setup --notify-urls-file FILE` on each manager, or alert on the metrics")
	}
	if r.Unprotected && r.Volumes != workload.AllData {
		p.warn("some services have data without a backup. Add --volumes all, or --volumes external if you back it up in another way")
	}
	fmt.Fprintln(p.s.Out)
	if r.Volumes == workload.AllData && r.Changed && r.NoAgent {
		p.field("To do", "make the first backups of the data: swarmdr volume backup")
	} else if r.Volumes == workload.AllData && r.Changed {
		p.field("Next", "the agents make the first backups of the data. `swarmdr status` shows when they are done")
	}
	if r.Kit != "" {
		drill := "rehearse: swarmdr drill --kit " + shellQuote(r.Kit)
		if r.Identity == "" {
			drill += " --identity FILE"
		}
		p.field("To do", drill)
		p.field("To do", "move the kit off the swarm, and keep two copies")
	}
	if r.NeedsUnlockKey && r.Changed {
		p.field("To do", "keep a copy of the unlock key off the swarm, and renew it after each rotation")
	}
	switch {
	case len(r.WithoutAgent) > 0:
		p.field("To do", "run `swarmdr setup` on "+words.List(r.WithoutAgent))
	case !r.Changed:
		p.field("Done", "nothing needed to change")
	case !r.HasKit:
		p.field("To do", "copy "+filepath.Dir(r.ConfigPath)+" off the swarm. You need it and the identity if all managers are lost")
	case r.NoAgent:
		p.field("To do", "start `swarmdr agent` or add cron jobs. Until then, no backup is scheduled")
	case r.Kit == "":
		p.field("Done", "this manager makes backups")
	}
}
