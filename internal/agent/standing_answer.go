package agent

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
)

var _ rpc.Standing = (*Agent)(nil)

// returnTimeout is how long a removed node counts as running. Its agent asks about twice in that time.
const returnTimeout = 75 * time.Second

// AnswerStanding implements rpc.Standing.
func (a *Agent) AnswerStanding(ctx context.Context, r rpc.StandingRequest) replacement.Answer {
	own := a.sentry.current()
	answer := standing.AskSwarm(ctx, a.client, r.NodeID)
	answer.Hostname, _ = os.Hostname()
	answer.Timeline = cmp.Or(answer.Timeline, own.Timeline)
	answer.Presence = own.Presence
	if !a.sentry.isSettled() {
		answer.Presence = own.Presence.Interrupted()
	}
	answer.Accepted = standing.Accepted(a.initial.StateDir)
	answer.Refuted = own.Refuted
	answer.Anchor = a.config().Kit.Anchor
	answer.IsRecovering = standing.IsRecovering(a.initial.StateDir)
	answer.Replaced = own.Verdict.Recovery()
	if r.Alarm != "" && answer.Membership == replacement.Removed && !answer.IsRecovering {
		a.returned.add(r, health.FindReturned(r.Alarm, r.IP, answer.Successor != ""))
		a.watcher.wake()
	}
	if answer.Membership == replacement.Member {
		a.returned.noteRejoined(r)
	}
	return answer
}

// returnedHosts are the removed nodes that are running, and cannot send an alarm themselves.
type returnedHosts struct {
	mu     sync.Mutex
	byNode map[string]returnedHost
}

type returnedHost struct {
	quorum.Finding
	ip   string
	seen time.Time
}

func (h *returnedHosts) add(r rpc.StandingRequest, f quorum.Finding) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byNode == nil {
		h.byNode = map[string]returnedHost{}
	}
	h.byNode[r.NodeID] = returnedHost{f, r.IP, time.Now()}
}

func (h *returnedHosts) noteRejoined(member rpc.StandingRequest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.byNode, func(_ string, one returnedHost) bool { return one.ip == member.IP && one.Subject == member.Alarm })
}

func (h *returnedHosts) findings() (all []quorum.Finding) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.byNode, func(_ string, one returnedHost) bool { return time.Since(one.seen) > returnTimeout })
	for _, id := range slices.Sorted(maps.Keys(h.byNode)) {
		all = append(all, h.byNode[id].Finding)
	}
	return all
}
