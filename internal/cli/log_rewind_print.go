package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/undo"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func printRewound(w io.Writer, a *undo.Rewound, control cause.Control) error {
	fmt.Fprintf(w, "%s: the swarm as of index %d, %s before the end of its log\n", a.Dir, a.Index, words.Count(int(a.LastIndex-a.Index), "entry", "entries"))
	lock := "not locked"
	if a.Autolock {
		lock = "locked with the current unlock key"
	}
	fmt.Fprintf(w, "manager %s at %s, its node key %s\n\n", a.NodeID, a.Address, lock)
	t := terminal.NewTable(w, "KIND", "THEN", "NOW")
	for _, k := range logview.KindNames() {
		t.Row(k, a.Objects[k], a.Now[k])
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if err := printChanges(w, a.Changes); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, strings.Join(rewindSteps(a, control), "\n"))
	return err
}

func printChanges(w io.Writer, c recovery.Changes) error {
	if len(c.Back)+len(c.Lost)+len(c.Reverted) == 0 {
		_, err := fmt.Fprintf(w, "except for tasks, nothing is restored and nothing is lost\n\n")
		return err
	}
	t := terminal.NewTable(w, "CHANGE", "KIND", "NAME", "ID")
	for _, group := range []struct {
		what    string
		objects []recovery.ObjectRef
	}{{"restored", c.Back}, {"lost", c.Lost}, {"reverted", c.Reverted}} {
		for _, o := range group.objects {
			t.Row(group.what, o.Kind, o.Name, o.ID)
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	return nil
}

// rewindSteps lists the manual steps: swarmdr never replaces a log while managers are running.
func rewindSteps(a *undo.Rewound, control cause.Control) []string {
	dir := a.SwarmDir
	lines := []string{"Nothing has changed yet. To use the new directory:"}
	if len(a.OtherManagers) > 0 {
		lines = append(lines, "  on "+words.List(a.OtherManagers)+", before this manager starts again:",
			"    docker swarm leave --force")
	}
	lines = append(lines, fmt.Sprintf("  on this manager, whose dockerd has its swarm directory at %s:", dir),
		"    "+strings.Join(control.Stop, "\n    "),
		fmt.Sprintf("    mv %s %s.before-rewind", dir, dir),
		fmt.Sprintf("    mv %s %s", a.Dir, dir),
		fmt.Sprintf("    cp -a %s.before-rewind/worker %s/", dir, dir),
		"    "+strings.Join(control.Start, "\n    "))
	if a.Autolock {
		lines = append(lines, "    docker swarm unlock")
	}
	if len(a.OtherManagers) > 0 {
		lines = append(lines, "    docker node rm --force "+strings.Join(a.OtherManagers, " "),
			"    docker swarm join-token manager", "  on each other manager, run the join command that this prints")
	}
	if lost := lostNodes(a); len(lost) > 0 {
		lines = append(lines, "  nodes that joined later must leave and rejoin: "+words.List(lost))
	}
	return append(lines, "These steps can start a service on a node without its data. Check `swarmdr services` first, or use",
		"`swarmdr recover plan --rewind-to`, which holds such services.")
}

func lostNodes(a *undo.Rewound) []string {
	var names []string
	for _, o := range a.Lost {
		if o.Kind == raftlog.KindNode {
			names = append(names, o.Name)
		}
	}
	return names
}
