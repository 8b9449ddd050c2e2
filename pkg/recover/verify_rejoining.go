package recover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// rejoinTimeout bounds the wait for a manager that rejoins by itself, which takes up to a minute.
const rejoinTimeout = 2 * time.Minute

// verifyRejoined waits for the other survivors that the operator has not named. Such a manager learns that it has
// lost its vote, discards its log and joins again. One that has not done so in time is a Problem.
func (v *verifier) verifyRejoined(ctx context.Context) error {
	if v.plan().Situation != QuorumLost || v.plan().moved() { // after a move, they know only the old address
		return nil
	}
	survivors, err := v.awaitRejoined(ctx)
	if err != nil {
		return err
	}

	if slices.ContainsFunc(survivors, func(n Node) bool { return n.Voter }) {
		v.journal.Rejoined = true
		if err := v.journal.save(); err != nil {
			return err
		}
	}

	var problems []Problem
	for _, name := range unreachableNames(survivors) {
		problems = append(problems, Problem{
			Kind: problemNotRejoined, Node: name,
			Reason: "This manager was running before the recovery, and has not rejoined yet. It usually rejoins by itself.",
			Remedy: fmt.Sprintf("Wait a minute, and repeat this command. If %s is still missing, `swarmdr status` there shows the cause.", name),
		})
	}
	return v.replaceProblems(ctx, hasKind(problemNotRejoined), problems...)
}

// awaitRejoined returns the unnamed survivors when all are reachable, or after rejoinTimeout.
func (v *verifier) awaitRejoined(ctx context.Context) (survivors []Node, err error) {
	isAnnounced := false
	waited := poll(ctx, min(v.o.Wait, rejoinTimeout), "the other survivors have rejoined", func() (bool, error) {
		survivors, err = v.unnamedSurvivors(ctx) // not bound by rejoinTimeout, because an election can take longer
		names := unreachableNames(survivors)
		if len(names) > 0 && !isAnnounced {
			v.o.Progress("waiting for " + words.List(names) + " to rejoin automatically, which can take a minute")
			isAnnounced = true
		}
		return len(names) == 0, err
	})
	return survivors, cmp.Or(err, ignoreTimeout(waited))
}

// unnamedSurvivors returns the nodes of the peers that answered for the plan, unless they were removed or demoted since.
func (v *verifier) unnamedSurvivors(ctx context.Context) (survivors []Node, err error) {
	_, nodes, err := v.view.listNodes(ctx)
	if err != nil {
		return nil, err
	}
	e := &v.plan().Evidence
	for _, peer := range e.Peers {
		if !peer.Alive || e.isNamed(peer.NodeID) {
			continue
		}
		if n, _ := nodeByID(nodes, peer.NodeID); n.Manager {
			survivors = append(survivors, n)
		}
	}
	return survivors, nil
}

func unreachableNames(nodes []Node) (names []string) {
	for _, n := range nodes {
		if !n.Reachable {
			names = append(names, n.label())
		}
	}
	return names
}
