package recover

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// refuseOtherDir refuses if dockerd has a directory of its own; see Evidence.OwnDir.
func refuseOtherDir(own, dir string) error {
	if own == "" {
		return nil
	}
	return fmt.Errorf("%w: %s, not %s", ErrOtherDir, own, dir)
}

// ErrQuorumReturned is returned by NewPlan and Run for options that give up a manager which works again.
// ErrNothingToDo and ErrAlive are in the same tree.
var ErrQuorumReturned = errors.New("the swarm has its quorum again")

func (e *Evidence) refuseReturnedQuorum(o PlanOptions) error {
	if e.Serving == nil || !e.Leads || e.Rewind != nil {
		return nil
	}
	givenUp := slices.Clone(o.Fenced)
	for _, m := range slices.Concat(e.Managers, e.NewWorkers) {
		if m.Shares != nil || m.isEmpty() {
			givenUp = append(givenUp, m.Name)
		}
	}

	isUnavailable := func(n Node) bool { return !n.Voter || !n.Reachable }
	works := func(name string) bool {
		nodes := e.Serving.nodesNamed(name)
		return len(nodes) > 0 && !slices.ContainsFunc(nodes, isUnavailable)
	}
	if !slices.ContainsFunc(givenUp, works) {
		return nil
	}
	return &multiError{fmt.Sprintf("%v: %s", ErrQuorumReturned, e.Serving.tally()), []error{ErrQuorumReturned, ErrNothingToDo, ErrAlive}}
}

func (e *Evidence) refuseTaken() error {
	if e.Taken == nil {
		return nil
	}
	return fmt.Errorf("%w %s: node %s of the swarm %s", ErrAddressTaken, e.Taken.Addr, e.Taken.Answer.NodeID, e.Taken.Answer.ClusterID)
}

// refuseNoSpace refuses if the disk would be full before the copy is complete.
func (e *Evidence) refuseNoSpace() error {
	if e.Room == nil || e.Room.Free >= e.Room.Needed {
		return nil
	}
	return fmt.Errorf("%s: %w: %s free, %s needed", filepath.Dir(e.Dir), ErrNoSpaceForCopy, units.MiB(e.Room.Free), units.MiB(e.Room.Needed))
}

// refuseUnrenamable refuses a plan that would fail later because the directory cannot be
// exchanged.
func (p *Plan) refuseUnrenamable() error {
	aside := func(s Step) bool { return s.Kind == StepSwap || s.Kind == StepAside }
	if p.Evidence.Fixed == "" || !slices.ContainsFunc(p.Steps, aside) {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrNoExchange, p.Evidence.Fixed)
}

// refuseUnswappable tests whether the directories can be exchanged, before anything is
// stopped.
func (p *Plan) refuseUnswappable() error {
	if p.serves() {
		return nil
	}
	err := durable.CanExchange(p.Evidence.Dir)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrNoExchange, err)
}

// refuseDamage refuses to lose the entries after a damaged record, unless the operator accepts that.
func (e *Evidence) refuseDamage(o PlanOptions) error {
	d := e.Damage
	if d == nil || o.AcceptLoss {
		return nil
	}
	return fmt.Errorf("%s at byte %d: %s: %w: %s", d.File, d.Offset, d.What, ErrDamaged, d.loss(e.Contents.Index))
}

func describeRepair(e *Evidence) string {
	text := ""
	if e.Torn {
		text += ", drop the incomplete last record (never acknowledged)"
	}
	if d := e.Damage; d != nil {
		text += fmt.Sprintf(" before the damage (LOST: %s)", d.loss(e.Contents.Index))
	}
	if c := e.Certificate; c.State == Expired {
		text += fmt.Sprintf(", renew the node certificate (expired %s) with the CA key in the log", units.Time(c.NotAfter))
	}
	return text
}
