package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// rewindAnswer is the output of `log rewind`. It compares the new directory with the
// current state.
type rewindAnswer struct {
	Dir       string `json:"dir"`
	NodeID    string `json:"node_id"`
	Address   string `json:"address"`
	Autolock  bool   `json:"autolock"`
	Index     uint64 `json:"index"`
	LastIndex uint64 `json:"last_index"`
	// Objects and Now count by kind.
	Objects map[string]int `json:"objects"`
	Now     map[string]int `json:"now"`
	recovery.Changes

	managers []string // the others, by host name
	swarmDir string   // where the directory belongs
}

func (o *logRewindOptions) answer(out string, r recovery.Rewinding, then *raftlog.State) (*rewindAnswer, error) {
	proof := r.Proof
	self := proof.Log.Self()
	changes, err := r.Changes(then)
	if err != nil {
		return nil, err
	}
	a := &rewindAnswer{
		Dir: out, NodeID: self.NodeID, Address: self.Addr, Autolock: proof.NodeKey.Locked(),
		Index: then.Index, LastIndex: proof.Log.LastIndex(), Objects: then.Counts(), Now: proof.State.Counts(),
		Changes:  changes,
		swarmDir: o.place(),
	}
	for _, m := range proof.State.Members {
		if m.NodeID == self.NodeID {
			continue
		}
		name := m.NodeID
		if node, ok := proof.State.Object(raftlog.KindNode, m.NodeID); ok {
			name = node.Name
		}
		a.managers = append(a.managers, name)
	}
	slices.Sort(a.managers)
	return a, nil
}

// place returns where the engine expects the directory.
func (o *logRewindOptions) place() string {
	if dir, err := filepath.Abs(o.dir); err == nil && o.dir != "" {
		return dir
	}
	if cfg, err := o.Load(); err == nil && cfg.SwarmDir != "" {
		return cfg.SwarmDir
	}
	return "/var/lib/docker/swarm"
}

func (a *rewindAnswer) print(w io.Writer) error {
	fmt.Fprintf(w, "%s: the swarm as of index %d, %s before the end of its log\n", a.Dir, a.Index, terminal.Count(int(a.LastIndex-a.Index), "entry", "entries"))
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
	_, err := fmt.Fprintln(w, strings.Join(a.steps(), "\n"))
	return err
}

func printChanges(w io.Writer, c recovery.Changes) error {
	if len(c.Back)+len(c.Lost)+len(c.Reverted) == 0 {
		_, err := fmt.Fprintf(w, "except for tasks, nothing comes back and nothing is lost\n\n")
		return err
	}
	t := terminal.NewTable(w, "WHAT", "KIND", "NAME", "ID")
	for _, group := range []struct {
		what    string
		objects []recovery.ObjectRef
	}{{"comes back", c.Back}, {"is lost", c.Lost}, {"reverts", c.Reverted}} {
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

// steps lists the manual steps: swarmdr never replaces a log while managers are alive.
func (a *rewindAnswer) steps() []string {
	dir := a.swarmDir
	lines := []string{"Nothing has changed yet. To put it to use:"}
	if len(a.managers) > 0 {
		lines = append(lines, "  on "+strings.Join(a.managers, ", ")+", before this manager starts again:",
			"    docker swarm leave --force")
	}
	lines = append(lines, fmt.Sprintf("  on this manager, whose dockerd has its swarm directory at %s:", dir),
		"    systemctl stop docker.socket docker.service",
		fmt.Sprintf("    mv %s %s.before-rewind", dir, dir),
		fmt.Sprintf("    mv %s %s", a.Dir, dir),
		fmt.Sprintf("    cp -a %s.before-rewind/worker %s/", dir, dir),
		"    systemctl start docker.service")
	if a.Autolock {
		lines = append(lines, "    docker swarm unlock")
	}
	if len(a.managers) > 0 {
		lines = append(lines, "    docker node rm --force "+strings.Join(a.managers, " "),
			"    docker swarm join-token manager", "  and on each of the others, the command that it prints")
	}
	if lost := a.lostNodes(); len(lost) > 0 {
		lines = append(lines, "  nodes that joined since must leave and join again: "+strings.Join(lost, ", "))
	}
	return lines
}

func (a *rewindAnswer) lostNodes() []string {
	var names []string
	for _, o := range a.Lost {
		if o.Kind == raftlog.KindNode {
			names = append(names, o.Name)
		}
	}
	return names
}
