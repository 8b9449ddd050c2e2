package recover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Departed describes what an interrupted rewind has already done: managers have left the
// swarm, and have no log to return with.
type Departed struct {
	// Left are the managers that have left. Leaving was about to leave when the rewind was
	// interrupted, and may have left.
	Left    []string `json:"left"`
	Leaving string   `json:"leaving,omitempty"`
	// The old log has Voters managers. At most Remain of them are left, Leaving included.
	// Needed make a majority.
	Voters int `json:"voters"`
	Remain int `json:"remain"`
	Needed int `json:"needed"`
	// Survivor is the host name of the manager whose directory is restored.
	Survivor string `json:"survivor"`
	// Next is the command that brings the others back.
	Next string `json:"next"`
}

// Departed returns nil if no manager has left, according to the journal.
func (j *Journal) Departed() *Departed {
	e := &j.Plan.Evidence
	d := &Departed{Voters: len(e.Peers) + 1, Needed: quorum.Majority(len(e.Peers) + 1), Survivor: e.Hostname, Next: j.Plan.replanCommand()}
	for i, s := range j.Plan.Steps {
		switch {
		case s.Kind != StepLeaveForRewind:
		case j.IsDone(i), j.Plan.hadLeft(s.Target):
			d.Left = append(d.Left, s.Target)
		case j.IsDone(i - 1):
			d.Leaving = s.Target
		}
	}
	if len(d.Left) == 0 && d.Leaving == "" {
		return nil
	}
	d.Remain = d.Voters - j.Plan.countAbsent(d.Left)
	return d
}

// hadLeft reports whether the manager was in no swarm when the plan was made, usually
// because an earlier rewind made it leave.
func (p *Plan) hadLeft(name string) bool {
	return slices.ContainsFunc(p.Evidence.Managers, func(m Manager) bool {
		return m.Name == name && m.Error == "" && m.Status.State == StateInactive
	})
}

// countAbsent counts the voters that have left, and those that are unreachable and will not be
// started.
func (p *Plan) countAbsent(left []string) int {
	n := 0
	for _, peer := range p.Evidence.Peers {
		unreachable := slices.ContainsFunc(p.Fences, func(f Fence) bool { return f.NodeID == peer.NodeID && f.By != FencedAgent && f.By != FencedReached })
		if unreachable || slices.ContainsFunc(left, peer.hasName) {
			n++
		}
	}
	return n
}

// replanCommand returns the command that plans to join the same managers without a
// rewind.
func (p *Plan) replanCommand() string {
	parts := []string{"swarmdr recover plan --dir " + p.Evidence.Dir}
	for _, m := range p.Evidence.Managers {
		parts = append(parts, fmt.Sprintf("--manager %s=%s", m.Name, m.Host))
	}
	for _, f := range p.Fences {
		if f.By == FencedConfirmed {
			parts = append(parts, "--fenced "+f.Name)
		}
	}
	return strings.Join(parts, " ")
}

// String describes which managers have left and what that means for the quorum.
func (d Departed) String() string {
	left := fmt.Sprintf("%d of %d managers", d.Remain, d.Voters)
	switch {
	case d.Remain < d.Needed:
		return fmt.Sprintf("%s. With its old directory, %s has no quorum: at most %s remain, and the quorum is %d", d.describeLeft(), d.Survivor, left, d.Needed)
	case d.Remain == d.Needed && d.Leaving != "":
		return fmt.Sprintf("%s. If it has left, %s has no quorum with its old directory: the quorum is %d of %d", d.describeLeft(), d.Survivor, d.Needed, d.Voters)
	}
	return fmt.Sprintf("%s. At most %s remain, and the quorum is %d", d.describeLeft(), left, d.Needed)
}

func (d Departed) describeLeft() string {
	var parts []string
	if len(d.Left) == 1 {
		parts = append(parts, d.Left[0]+" has left the swarm")
	} else if len(d.Left) > 1 {
		parts = append(parts, words.List(d.Left)+" have left the swarm")
	}
	if d.Leaving != "" {
		parts = append(parts, d.Leaving+" was about to leave the swarm")
	}
	return strings.Join(parts, ", and ")
}
