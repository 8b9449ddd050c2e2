package restore

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Question is what a recovery has yet to be told about the hosts and the kit.
type Question struct {
	// Nodes are the nodes that are lost or may be. An empty host knows none until it has the kit.
	Nodes []recovery.OldNode
	// Diagnosis has the state and the default answer of each.
	Diagnosis reach.Diagnosis
	// HasSurvivor means that this host keeps its own place. HasQuorum means that it knows which workers are down.
	HasSurvivor, HasQuorum bool
	// NeedsKit means that there are backups to restore, and no key for them. Cluster is the swarm, if it is known.
	NeedsKit bool
	Cluster  string
	// Self is the manager that this host replaces. IsGuess means that it could as well replace another one.
	Self    recovery.OldNode
	IsGuess bool
	// NeedsAddress means that this host lacks the address of Self, and none was given. NeedsFence means that the
	// operator must confirm that the old Self stays off.
	NeedsAddress, NeedsFence bool
	// OwnAddress is set if this host has only one address that other hosts could reach. For a survivor, it
	// is an address that names this host.
	OwnAddress string
	// OldAddress is set for a survivor whose address has changed. The other nodes may then have moved too.
	OldAddress string
}

// Open returns the other nodes that have no host yet.
func (q *Question) Open() []recovery.OldNode {
	return slices.DeleteFunc(slices.Clone(q.Nodes), func(n recovery.OldNode) bool { return n.HasHost || n.NodeID == q.Self.NodeID })
}

// MayRejoin reports whether a node is expected to rejoin on its own host, with its data.
func (q *Question) MayRejoin(n recovery.OldNode) bool {
	return q.Diagnosis.DefaultFor(q.Diagnosis.Node(n.NodeID)) == reach.OwnHost
}

// MayReturn reports whether a node runs outside a swarm with a quorum, and needs only a repair for all that is known.
func (q *Question) MayReturn(n recovery.OldNode) bool {
	known := q.Diagnosis.Node(n.NodeID)
	return q.HasQuorum && !n.HasHost && known.IsAbsent() && !known.DiskFails && q.Diagnosis.DefaultFor(known) == reach.Keep
}

// WithoutReturning leaves out the nodes that may return, which a printed command must not replace. It returns nil if
// there are no others. q may be nil.
func (q *Question) WithoutReturning() *Question {
	if q == nil || !slices.ContainsFunc(q.Nodes, q.MayReturn) {
		return q
	}
	rest := *q
	rest.Nodes = slices.DeleteFunc(slices.Clone(q.Nodes), q.MayReturn)
	if len(rest.Nodes) == 0 {
		return nil
	}
	return &rest
}

// isAnswerable reports whether the list of the old nodes helps with a refusal.
func isAnswerable(err error) bool {
	kinds := []error{
		recovery.ErrNotHere, recovery.ErrAmbiguousHost, recovery.ErrUnknownWorker, recovery.ErrUnknownManager, ErrHostsNotReady,
		recovery.ErrNothingToDo,
	}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// newQuestion takes nil if no evidence could be gathered.
func (t *Target) newQuestion(ctx context.Context, e *recovery.Evidence, d reach.Diagnosis, o Options) (q *Question) {
	switch {
	case e == nil && o.Snapshot.Name == "" && t.Kit() == nil && !t.gather.DirUnverified && t.IsEmptyHost():
		q = &Question{NeedsKit: true}
	case e == nil, e.Rewind != nil, e.Snapshot != nil && e.Leads && e.Snapshot.Running == nil:
	case d.Step == reach.Join, e.Serving != nil && !e.Leads: // the other managers work, so only this one needs a plan
	case d.Step == reach.MoveAlone && !o.NamesNodes():
	case d.Self.HasMoved && !o.NamesNodes():
		q = t.moveQuestion(e, o)
	case e.HasSurvivor():
		q = t.survivorsQuestion(ctx, e, d, o)
	case e.Snapshot != nil:
		q = snapshotQuestion(e, o)
	}
	if q != nil {
		q.Diagnosis = d
	}
	return q
}

// NamesNodes reports whether the operator has decided what happens to some node.
func (o Options) NamesNodes() bool {
	p := o.Plan
	return p.Advertise != "" || len(slices.Concat(o.Managers.Named, o.Workers, p.Fenced, p.Remove, p.Replace, p.Promote)) > 0
}

// survivorsQuestion asks only for the kit if the operator has named nodes.
func (t *Target) survivorsQuestion(ctx context.Context, e *recovery.Evidence, d reach.Diagnosis, o Options) *Question {
	q := &Question{Nodes: e.LostNodes(), HasSurvivor: true, HasQuorum: e.Serving != nil, Cluster: e.Contents.ClusterID, OwnAddress: "localhost"}
	q.Diagnosis = d
	if o.NamesNodes() {
		q.Nodes = slices.DeleteFunc(q.Nodes, func(n recovery.OldNode) bool {
			needsBackups := mayLackSomething(e, n) || t.data.HasLeftDataOn(n.NodeID)
			return !n.HasHost || !needsBackups
		})
	} else if !q.HasQuorum {
		q.Nodes = q.withoutRunningWorkers(ctx)
	}
	if own, err := netip.ParseAddrPort(e.Contents.Address); err == nil && slices.Contains(e.Addrs, own.Addr()) {
		q.OwnAddress = own.Addr().String()
	}
	q.NeedsKit = t.needsKit(e, q.Nodes, o)
	if !q.NeedsKit && len(q.Open()) == 0 {
		return nil
	}
	return q
}

// moveQuestion is for a host that becomes the first manager at a new address.
func (t *Target) moveQuestion(e *recovery.Evidence, o Options) *Question {
	return &Question{
		Nodes: e.LostNodes(), HasSurvivor: true, NeedsKit: t.needsKit(e, e.LostNodes(), o), Cluster: e.Contents.ClusterID,
		NeedsAddress: true, OwnAddress: onlyAddress(e.Addrs), OldAddress: cause.IPOf(e.Contents.Address).String(),
	}
}

func (t *Target) needsKit(e *recovery.Evidence, nodes []recovery.OldNode, o Options) bool {
	hasKey := t.Kit() != nil || len(o.Snapshot.Identities.Files) > 0
	hasBackups := slices.ContainsFunc(nodes, func(n recovery.OldNode) bool { return t.data.HasBackupsFor(n.NodeID) })
	hasLostShare := len(e.LostNodes()) > 0 && t.data.HasLostShare()
	return !hasKey && (hasBackups || hasLostShare)
}

func mayLackSomething(e *recovery.Evidence, n recovery.OldNode) bool {
	needs, _ := find.First(e.Hosts, func(h recovery.HostNeeds) bool { return h.NodeID == n.NodeID })
	return len(needs.Missing)+len(needs.Unchecked) > 0
}

// withoutRunningWorkers leaves out the workers that answer on the gossip port, which is open only in a swarm.
// It keeps a worker that must rejoin, because that port stays open when its node fails.
func (q *Question) withoutRunningWorkers(ctx context.Context) (silent []recovery.OldNode) {
	nodes := q.Nodes
	dialer := net.Dialer{Timeout: 2 * time.Second}
	runs := make([]bool, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		addr, err := netip.ParseAddr(n.Addr)
		needsAnswer := n.Manager || q.MayRejoin(n) || q.Diagnosis.Node(n.NodeID).DiskFails
		if needsAnswer || err != nil || !addr.IsGlobalUnicast() {
			continue
		}
		wg.Go(func() {
			if conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(n.Addr, "7946")); err == nil {
				runs[i] = true
				_ = conn.Close()
			}
		})
	}
	wg.Wait()
	for i, n := range nodes {
		if !runs[i] {
			silent = append(silent, n)
		}
	}
	return silent
}

func snapshotQuestion(e *recovery.Evidence, o Options) *Question {
	s := e.Snapshot
	q := &Question{Nodes: e.OldNodes(), OwnAddress: onlyAddress(e.Addrs)}
	q.Self, _ = find.First(q.Nodes, func(n recovery.OldNode) bool { return n.NodeID == e.Contents.NodeID })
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
func (t *Target) furtherRefusals(ctx context.Context, e *recovery.Evidence, q *Question, o Options) error {
	if q.NeedsAddress {
		o.Plan.Advertise = unknownAddress
	}
	p, err := recovery.NewPlan(e, o.Plan)
	if err != nil {
		return err
	}
	return errors.Join(p.Preflight(ctx, t.outage), t.completePlan(ctx, p, t.data.Forecasts(p), o))
}
