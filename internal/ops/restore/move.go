package restore

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Move has the options that a plan lacks because managers have new addresses. An address is empty if it is not known.
type Move struct {
	// On names the manager on which to plan instead, with no other options. It is empty for this host.
	On string
	// Advertise is the new address of the host that plans, if NeedsAddress is set.
	NeedsAddress bool
	Advertise    string
	// Addresses are the new ones of named managers.
	Addresses       map[string]string
	Replace, Fenced []string
	// Through is a working manager that must be named, or nil.
	Through *recovery.Peer
}

// newMove returns nil if the options lack nothing, or if the Question covers it.
func newMove(e *recovery.Evidence, d reach.Diagnosis, o Options) *Move {
	if e == nil || e.Snapshot != nil || e.Rewind != nil || len(e.Peers) == 0 {
		return nil
	}
	if d.Self.HasMoved && d.Step == reach.Join {
		return rejoinHere(e, d.Target, o)
	}
	return moveNamed(e, o)
}

// rejoinHere is for a manager that has moved while the others have kept their quorum.
func rejoinHere(e *recovery.Evidence, through reach.Node, o Options) *Move {
	m := &Move{NeedsAddress: o.Plan.Advertise == "", Advertise: onlyAddress(e.Addrs)}
	if len(o.Plan.Replace) == 0 {
		m.Replace = []string{e.Hostname}
	}
	if len(o.Managers.Named) == 0 {
		m.Through = &recovery.Peer{Hostname: through.Name, Addr: through.Addr}
	}
	if !m.NeedsAddress && m.Replace == nil && m.Through == nil {
		return nil
	}
	return m
}

func moveNamed(e *recovery.Evidence, o Options) *Move {
	m := &Move{Advertise: onlyAddress(e.Addrs), Addresses: map[string]string{}}
	own := cmp.Or(o.Plan.Advertise, e.Contents.Address)
	if e.AddressChanged() && o.Plan.Advertise == "" && o.NamesNodes() {
		m.NeedsAddress = true
		own = m.Advertise
	}
	for _, named := range e.Managers {
		isInSwarm := named.Status.State != recovery.StateInactive
		if !e.HasMoved(named) || (!isInSwarm && !e.AddressChanged()) { // dockerd chooses the address of a new host
			continue
		}
		addr := newAddressOf(named, cause.IPOf(own), e.Addrs)
		if e.Serving != nil && named.Error != "" { // only its own host can stop that dockerd
			through := &recovery.Peer{Hostname: e.Hostname, Addr: e.Contents.Address}
			return &Move{On: named.Name, NeedsAddress: true, Advertise: addr, Replace: []string{named.Name}, Through: through}
		}
		if o.Plan.Addresses[named.Name] == "" {
			m.Addresses[named.Name] = addr
		}
		switch {
		case !isInSwarm, slices.Contains(slices.Concat(o.Plan.Replace, o.Plan.Fenced), named.Name):
		case e.Serving != nil:
			m.Replace = append(m.Replace, named.Name)
		default:
			m.Fenced = append(m.Fenced, named.Name)
		}
	}
	if !m.NeedsAddress && len(m.Addresses)+len(m.Replace) == 0 {
		return nil
	}
	return m
}

// newAddressOf prefers the address of a host that is closest to near, because ssh may use another network. Behind NAT,
// near is not among the own addresses, and only the URL can have the right one.
func newAddressOf(m recovery.Manager, near netip.Addr, own []netip.Addr) string {
	const widestNetwork = 8
	for bits := near.BitLen(); bits >= widestNetwork && slices.Contains(own, near); bits-- {
		isClose := func(a netip.Addr) bool { return netip.PrefixFrom(near, bits).Contains(a) && !slices.Contains(own, a) }
		if addr, found := find.First(m.Addrs, isClose); found {
			return addr.String()
		}
	}
	if u, err := url.Parse(m.Host); err == nil && cause.IPOf(u.Hostname()).IsGlobalUnicast() {
		return u.Hostname()
	}
	return ""
}
