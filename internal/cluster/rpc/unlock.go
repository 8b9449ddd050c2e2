package rpc

import (
	"context"
	"net/http"
)

// UnlockVote is a manager's answer to a locked manager that is about to unlock itself.
type UnlockVote string

// The votes. Each describes the manager that answers.
const (
	VoteMember     UnlockVote = "member"     // it has a leader, and the caller is a voter
	VoteRemoved    UnlockVote = "removed"    // it has a leader, and the caller is not a voter
	VoteRecovering UnlockVote = "recovering" // a recovery runs on it, or keeps it stopped
	VoteReady      UnlockVote = "ready"      // it is locked too, and will unlock itself
	VoteNone       UnlockVote = "none"       // it has no leader, is down, or stays locked
)

// UnlockVoter is a Backend that advises locked managers. It is called concurrently, and
// should answer within 4 s.
type UnlockVoter interface {
	UnlockVote(ctx context.Context, caller string) UnlockVote
}

func (a *api) unlockRoutes() []route {
	v, ok := a.backend.(UnlockVoter)
	if !ok {
		return nil
	}
	return []route{{http.MethodGet, "/v1/unlock-vote", func(w http.ResponseWriter, r *http.Request) {
		reply(w, answer{UnlockVote: v.UnlockVote(r.Context(), callerOf(r))}, nil)
	}}}
}

// UnlockVote asks another manager whether this one should unlock itself. It takes at
// most 5 s.
func (c *Client) UnlockVote(ctx context.Context, p Peer) (UnlockVote, error) {
	base, err := c.base(p)
	if err != nil {
		return "", err
	}
	ans, err := c.caller.get(ctx, base, "/v1/unlock-vote")
	return ans.UnlockVote, wrapError(p, err)
}
