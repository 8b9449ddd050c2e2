package restore

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// placeOf returns the same text for all URLs that name one dockerd with the same words, whoever logs in.
func placeOf(m host.Manager) string {
	u, err := url.Parse(m.Client.Host())
	if err != nil || u.Scheme != "ssh" {
		return m.Client.Host()
	}
	return u.Hostname() + " " + cmp.Or(u.Port(), "22") + " " + u.Path
}

// isHere reports whether a URL leads to this host's dockerd. Another port of ssh may be a tunnel.
func (t *Target) isHere(m host.Manager, advertise string) bool {
	u, err := url.Parse(m.Client.Host())
	if err != nil || u.Scheme != "ssh" {
		return m.Client.Host() == t.outage.Client.Host()
	}
	addr, _ := netip.ParseAddr(u.Hostname()) // a name matches no address
	isOwn := slices.ContainsFunc(t.gather.Addrs, func(own netip.Addr) bool { return own.Unmap() == addr })
	namesThisHost := isOwn || u.Hostname() == "localhost" || u.Hostname() == advertise
	return namesThisHost && cmp.Or(u.Port(), "22") == "22" && u.Path == ""
}

// assignHosts sets the managers and the workers of the recovery. The first node that names a host joins on it, and the
// others share it. A rewind shares neither a manager nor this host.
func (t *Target) assignHosts(o *Options) {
	g := &t.gather
	first := map[string]string{}
	for i, m := range slices.Concat(t.managers, t.workers) {
		isManager := i < len(t.managers)
		mayShare := g.RewindTo == nil || !isManager
		d := namedDaemon(m)
		name, isTaken := first[placeOf(m)]
		switch {
		case g.RewindTo == nil && t.isHere(m, o.Plan.Advertise):
			d = recovery.NamedDaemon{Name: m.Name, Host: m.Target, Daemon: g.Survivor, Shares: &recovery.SharedHost{}}
		case isTaken && mayShare && name != m.Name:
			d.Shares = &recovery.SharedHost{Name: name}
		case mayShare:
			first[placeOf(m)] = m.Name
		}
		if isManager && d.Shares == nil {
			g.Managers = append(g.Managers, d)
		} else {
			g.Workers = append(g.Workers, d)
		}
	}
}

// otherHosts returns the named hosts that need a login.
func (t *Target) otherHosts() []host.Manager {
	return slices.DeleteFunc(slices.Concat(t.managers, t.workers), func(m host.Manager) bool {
		return slices.ContainsFunc(t.gather.Workers, func(d recovery.NamedDaemon) bool { return d.Name == m.Name && d.Shares != nil })
	})
}
