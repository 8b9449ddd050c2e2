package recover

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// ErrUnusedAddress is returned by NewPlan for a swarm with a quorum if an address is given for
// a manager that does not rejoin.
var ErrUnusedAddress = errors.New("an address is given for a manager that this plan does not rejoin")

// warnNotHere warns if no interface of this host has the address at which the others will
// look for it. That is no reason to refuse: behind NAT no interface has the advertised
// address.
func (p *Plan) warnNotHere(addr string) {
	if isHere(addr, p.Evidence.Addrs) || p.Evidence.addressGone {
		return
	}
	host, _ := hostport.Split(addr)
	p.Warnings = append(p.Warnings, fmt.Sprintf("NOT HERE: this host does not have the address %s. Unless NAT forwards that address to this host, no manager can join and workers get a wrong address. Set another address with --advertise-addr.", host))
}

// warnOldAddresses names the managers that join at their addresses in the log although
// they may have moved.
func (p *Plan) warnOldAddresses(o PlanOptions) {
	for _, m := range p.Evidence.Managers {
		if _, given := o.Addresses[m.Name]; !given {
			p.warnOldAddress(m)
		}
	}
}

func (p *Plan) warnOldAddress(m Manager) {
	if m.Addr == "" {
		return
	}
	if why := p.doubtAddress(m); why != "" {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s will join at its old address %s, but %s. If %[1]s has moved, add --manager-addr %[1]s=ADDRESS.", m.Name, m.Addr, why))
	}
}

// doubtAddress returns the reason why a manager may not be at its address in the log, or
// an empty string. Its interfaces alone are not conclusive: behind NAT none has the advertised
// address.
func (p *Plan) doubtAddress(m Manager) string {
	peer, _ := find.First(p.Evidence.Peers, func(v Peer) bool { return v.NodeID == m.NodeID && v.NodeID != "" })
	own := m.Addrs
	if len(own) == 0 && peer.Agent != nil {
		own = peer.Agent.Addrs
	}
	known := len(own) > 0
	switch {
	case peer.Alive && peer.AnswersAs == "", known && isHere(m.Addr, own):
		return ""
	case isElsewhere(m.Addr, m.Status.Addr):
		return "its dockerd reports the address " + m.Status.Addr
	case p.moved() && known:
		return "its host does not have that address"
	case m.Status.Addr == "" && isElsewhere(m.Addr, m.reachedAt()):
		return "its host is reached at " + m.reachedAt()
	case p.moved():
		return "the survivor has moved"
	}
	return ""
}

// isEmpty reports whether its dockerd answers, and is in no swarm.
func (m Manager) isEmpty() bool { return m.Error == "" && m.Status.State == StateInactive }

// isNewElsewhere reports whether a manager's host is an empty one without the address in the log. Its dockerd then
// chooses the address from which it reaches the swarm. Behind NAT that would be a wrong one.
func (e *Evidence) isNewElsewhere(m Manager) bool {
	old, _ := hostport.Split(m.Addr)
	isBehindNAT := !isHere(e.Contents.Address, e.Addrs)
	if !m.isEmpty() || m.reachedAt() == old || isBehindNAT {
		return false
	}
	if len(m.Addrs) > 0 {
		return !isHere(m.Addr, m.Addrs)
	}
	return m.Status.Hostname != "" && m.Hostname != "" && m.Status.Hostname != m.Hostname
}

// reachedAt returns the host of the Docker host URL, empty if it has none.
func (m Manager) reachedAt() string {
	u, err := url.Parse(m.Host)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// isElsewhere reports whether dockerd reports an address other than the one in the log. The address of
// a tunnel is inconclusive.
func isElsewhere(logged, reported string) bool {
	host, _ := hostport.Split(logged)
	was, wasErr := netip.ParseAddr(host)
	now, nowErr := netip.ParseAddr(reported)
	return wasErr == nil && nowErr == nil && was.Unmap() != now.Unmap() && !now.IsUnspecified() && !now.IsLoopback()
}

// placeBroken sets the address of each broken manager. Unless it is given one or its host is a new one, it keeps
// the old one, and the plan warns if that may be wrong.
func (p *Plan) placeBroken(o PlanOptions) error {
	left := len(o.Addresses) + boolToInt(o.Advertise != "")
	for i := range p.Broken {
		b := &p.Broken[i]
		addr := o.Addresses[b.Hostname]
		if b.Here {
			addr = o.Advertise
		}
		if addr == "" {
			m, _ := find.First(p.Evidence.Managers, func(m Manager) bool { return m.Name == b.Hostname })
			if !b.Here && p.Evidence.isNewElsewhere(m) {
				b.Addr = ""
			}
			p.warnOldPlace(*b)
			continue
		}
		left--
		if err := b.move(addr, p.Evidence.Serving); err != nil {
			return err
		}
	}
	if left > 0 {
		return ErrUnusedAddress
	}
	return nil
}

// move sets a new address. It refuses the address of another voter: a dockerd that does not report its
// node ID is identified by its address.
func (b *Broken) move(addr string, s *Serving) (err error) {
	if b.Addr, err = hostport.Parse(addr, b.Addr); err != nil {
		return fmt.Errorf("manager %s: %w", b.Hostname, err)
	}
	i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Voter && n.ID != b.NodeID && n.Addr == b.Addr })
	if i >= 0 {
		return fmt.Errorf("manager %s: %s is the address of %s, node %s", b.Hostname, b.Addr, s.Nodes[i].Hostname, s.Nodes[i].ID)
	}
	return nil
}

func (p *Plan) warnOldPlace(b Broken) {
	if b.Here && b.Addr != "" {
		p.warnNotHere(b.Addr)
	}
	for _, m := range p.Evidence.Managers {
		if m.Name == b.Hostname && !b.Here {
			m.NodeID = b.NodeID
			m.Addr = b.Addr
			p.warnOldAddress(m)
		}
	}
}
