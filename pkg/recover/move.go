package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

var (
	// ErrStillRunning is returned by NewPlan and Run if the only manager is to move, and its
	// dockerd or its agent answers at the old address. ErrQuorumAlive and ErrRevivable are in
	// the same tree.
	ErrStillRunning = errors.New("the only manager still runs at its old address")
	// ErrAddressGone is returned by NewPlan if this host or a named one no longer has its manager's address, and the
	// options do not allow for that. The refusal that it explains, such as ErrNothingToDo, is in the same tree.
	ErrAddressGone = errors.New("this host no longer has the manager's address")
)

// multiError has its own text, and matches several errors.
type multiError struct {
	text  string
	kinds []error
}

func (e *multiError) Error() string   { return e.text }
func (e *multiError) Unwrap() []error { return e.kinds }

// OldHost returns the only manager of the swarm at its old address, if this host takes its place
// and does not have that address. Otherwise it returns nil.
func (e *Evidence) OldHost() *Peer {
	if s := e.Snapshot; s != nil && !s.Here && len(e.Peers) == 0 {
		return &s.Manager
	}
	return e.Origin
}

// AddressChanged reports whether this host has its manager's log, but no longer the address in that log.
func (e *Evidence) AddressChanged() bool { return e.addressChanged }

// checkOwnAddress believes an operator who gives the old address again: NAT forwards it.
func (e *Evidence) checkOwnAddress(ctx context.Context, o GatherOptions) {
	isConfirmed := o.Advertise != "" && !e.isNewAddress(o.Advertise)
	if isConfirmed || o.RewindTo != nil || len(e.Addrs) == 0 {
		return
	}
	old := e.Contents.Address
	settings, _ := nodedir.ReadSettings(e.Dir) // the rule works without them
	a := cause.Address{Advertised: cause.IPOf(old), Local: cause.IPOf(settings.LocalAddr), Host: e.Addrs}
	isOnlyManager := len(e.Peers) == 0
	e.addressChanged = a.HasMoved(isOnlyManager)
	if e.addressChanged && !isOnlyManager { // the only one leads at any address, and its original may answer at the old one
		e.addressChanged = !e.Leads && o.Prober.Probe(ctx, []string{old})[0].NodeID != e.Contents.NodeID
	}
	e.addressGone = e.addressChanged && o.Advertise == ""
}

// HasMoved reports whether the host that is named for an unreachable voter lacks that voter's address. If a host
// answers but does not list its addresses, it has moved if this host has.
func (e *Evidence) HasMoved(m Manager) bool {
	peer, isVoter := e.peerOf(m)
	old := cause.IPOf(peer.Addr)
	isBehindNAT := e.Snapshot == nil && !e.addressChanged && !isHere(e.Contents.Address, e.Addrs)
	answersThere := peer.Alive || peer.Agent != nil || cause.IPOf(m.reachedAt()) == old
	switch {
	case !isVoter, answersThere, isBehindNAT:
		return false
	case len(m.Addrs) == 0:
		return e.addressChanged && (m.Error == "" || m.hangs)
	}
	a := cause.Address{Advertised: old, Host: m.Addrs}
	return a.HasChanged() || (e.addressChanged && a.IsGone())
}

// probeOrigin handles a sole manager whose own directory is on a host without its address. The host
// may be a disk image of one that still runs.
func (e *Evidence) probeOrigin(ctx context.Context, o GatherOptions) {
	old := e.Contents.Address
	if len(e.Peers) > 0 || o.RewindTo != nil || isHere(old, e.Addrs) {
		return
	}
	if e.isNewAddress(o.Advertise) {
		e.Origin = &Peer{NodeID: e.Contents.NodeID, Hostname: e.Hostname, Addr: old}
		e.Origin.setAnswer(o.Prober.Probe(ctx, []string{old})[0], e.Contents.ClusterID)
	}
}

func (e *Evidence) isNewAddress(advertise string) bool {
	addr, err := hostport.Parse(advertise, e.Contents.Address)
	return err == nil && addr != e.Contents.Address
}

func (e *Evidence) describeAddressGone() string {
	var own []string
	for _, a := range e.Addrs {
		if a.IsGlobalUnicast() {
			own = append(own, a.String())
		}
	}
	if len(own) == 0 {
		own = []string{"no other address"}
	}
	old, _ := hostport.Split(e.Contents.Address)
	return fmt.Sprintf("%s no longer has the address %s, at which other nodes look for it. It has %s",
		e.Hostname, old, strings.Join(own, ", "))
}

// explainAddressGone replaces the text of a refusal that calls this manager healthy, or expects it to come back.
func (e *Evidence) explainAddressGone(err error) error {
	var kinds []error
	switch step := e.Diagnose(reach.Store{}).Step; {
	case step == reach.MoveAlone && e.addressGone:
		kinds = []error{ErrNothingToDo, ErrRevivable}
	case step == reach.Join && e.addressChanged:
		kinds = []error{ErrMayReturn}
		if e.addressGone || len(e.Managers) == 0 {
			kinds = append(kinds, ErrQuorumAlive, ErrNoLeader)
		}
	}
	if !slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) }) {
		return err
	}
	return &multiError{e.describeAddressGone(), []error{ErrAddressGone, err}}
}

// refuseMoved refuses to join managers at addresses that their hosts no longer have.
func (e *Evidence) refuseMoved(names []string, kinds ...error) error {
	if len(names) == 0 {
		return nil
	}
	text := withVerb(names, "has a new address", "have new addresses")
	if e.addressGone {
		text = e.describeAddressGone() + ". " + text + " too"
	}
	return &multiError{text, append(kinds, ErrAddressGone)}
}

// refuseOldHost refuses while the only manager, or its agent, answers at its old address. An agent
// that keeps dockerd stopped for this node does not count: earlier releases asked for that.
func (e *Evidence) refuseOldHost(o PlanOptions) error {
	p := e.OldHost()
	if p == nil || (o.Advertise != "" && !e.isNewAddress(o.Advertise)) { // behind NAT the address leads to this host
		return nil
	}
	if a := p.Agent; a != nil && a.Hold != nil && a.Hold.From == p.NodeID && !p.Alive {
		return nil
	}
	return p.refuseRunning()
}

func (p Peer) refuseRunning() error {
	host, _ := hostport.Split(p.Addr)
	var text string
	switch {
	case p.Alive:
		text = fmt.Sprintf("%s still runs at its old address %s", p.Hostname, p.Addr)
	case p.Agent != nil || p.agentRuns:
		text = fmt.Sprintf("the agent of %s still runs at its old address %s, where dockerd can be started or unlocked again", p.Hostname, host)
	default:
		return nil
	}
	return &multiError{text + ". Two copies of one manager would run the same services", []error{ErrStillRunning, ErrQuorumAlive, ErrRevivable}}
}

// followsLog reports whether the plan keeps whatever the log has when dockerd stops. A sole manager at
// a new address leads, and so keeps writing between the plan and the run.
func (p *Plan) followsLog() bool {
	return p.Evidence.Origin != nil && !p.DiscardTail && p.Evidence.Damage == nil
}

// Workloads returns the services, the nodes and the policy for backups in this manager's log.
func (e *Evidence) Workloads() (*workload.Model, error) {
	if e.services != nil {
		return e.services, nil
	}
	if e.state == nil {
		return nil, errors.New("the raft log was not read")
	}
	swarm, err := decodeWorkloads(e.state)
	return workload.New(swarm), err
}

// Requirements returns the volumes, paths and images that the services need on this manager's
// host. It needs GatherOptions.ProtectServices.
func (e *Evidence) Requirements() ([]workload.Requirement, error) {
	if e.services == nil {
		return nil, e.servicesErr
	}
	return e.services.Requirements()[e.Contents.NodeID], nil
}
