package restore

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Question is what a recovery from a snapshot has yet to be told about the hosts.
type Question struct {
	Nodes []recovery.OldNode
	// Self is the manager that this host replaces. IsGuess means that it could as well replace another one.
	Self    recovery.OldNode
	IsGuess bool
	// NeedsAddress means that this host lacks the address of Self, and none was given. NeedsFence means that the
	// operator must confirm that the old Self stays off.
	NeedsAddress, NeedsFence bool
	// OwnAddress is set if this host has only one address that other hosts could reach.
	OwnAddress string
}

// Open returns the other nodes that have no host yet.
func (q *Question) Open() []recovery.OldNode {
	return slices.DeleteFunc(slices.Clone(q.Nodes), func(n recovery.OldNode) bool { return n.HasHost || n.NodeID == q.Self.NodeID })
}

// Question returns nil unless Plan has read a snapshot, and some host or address is missing. Plan may have failed.
func (t *Target) Question() *Question { return t.question }

func newQuestion(e *recovery.Evidence, o Options) *Question {
	s := e.Snapshot
	if s == nil || e.Leads {
		return nil
	}
	q := &Question{Nodes: e.OldNodes(), OwnAddress: onlyAddress(e.Addrs)}
	q.Self, _ = find(q.Nodes, func(n recovery.OldNode) bool { return n.NodeID == e.Contents.NodeID })
	if s.OtherHost != nil { // the snapshot's manager is named for another host
		return nil
	}
	q.NeedsAddress = !s.Here && o.Plan.Advertise == ""
	q.NeedsFence = !s.Here && !slices.Contains(o.Plan.Fenced, q.Self.Name) && !slices.Contains(o.Plan.Fenced, q.Self.NodeID)
	q.IsGuess = !s.Here && o.As == "" && s.RecognizedBy == "" && slices.ContainsFunc(q.Open(), func(n recovery.OldNode) bool { return n.Manager })
	if !q.NeedsAddress && !q.NeedsFence && len(q.Open()) == 0 {
		return nil
	}
	return q
}

// onlyAddress ignores the address ranges that Docker gives to its own bridges by default.
func onlyAddress(all []netip.Addr) string {
	bridges := []netip.Prefix{netip.MustParsePrefix("172.17.0.1/32"), netip.MustParsePrefix("172.18.0.1/32")}
	usable := slices.DeleteFunc(slices.Clone(all), func(a netip.Addr) bool {
		return !a.Is4() || !a.IsGlobalUnicast() || slices.ContainsFunc(bridges, func(p netip.Prefix) bool { return p.Contains(a) })
	})
	if len(usable) != 1 {
		return ""
	}
	return usable[0].String()
}

// gatherEvidence also returns the evidence with recovery.ErrAmbiguousHost, as if this host replaced the snapshot's manager.
func (t *Target) gatherEvidence(ctx context.Context) (*recovery.Evidence, error) {
	e, err := recovery.Gather(ctx, t.gather)
	if !errors.Is(err, recovery.ErrAmbiguousHost) {
		return e, err
	}
	t.gather.Snapshot.Infer = false
	e, otherErr := recovery.Gather(ctx, t.gather)
	return e, errors.Join(err, otherErr)
}

// furtherRefusals returns what a plan would refuse once this host's place and address are known.
func (t *Target) furtherRefusals(ctx context.Context, e *recovery.Evidence, o Options) error {
	q := t.question
	if q == nil {
		return nil
	}
	if q.NeedsAddress {
		o.Plan.Advertise = "192.0.2.1" // reserved for documentation; the plan sends nothing there
	}
	p, err := recovery.NewPlan(e, o.Plan)
	if err != nil {
		return err
	}
	return errors.Join(p.Preflight(ctx, t.outage), t.checkHosts(ctx, p, o))
}
