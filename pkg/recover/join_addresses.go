package recover

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// dataPath returns the --data-path-addr of another manager, as its host or its agent reported it. It
// is empty if there is none or it was not reported.
func (e *Evidence) dataPath(nodeID string) string {
	return e.reported(nodeID, func(p Position) string { return p.DataPath })
}

// listenAddr returns where another manager listens after it joins at addr. Empty means all
// interfaces.
func (e *Evidence) listenAddr(nodeID, addr string) string {
	for _, p := range e.reports(nodeID) {
		if p.Listen != "" {
			return listenAgain(p.Listen, p.Addr, addr, p.Addrs)
		}
	}
	return ""
}

// listenAgain is hostport.Listen for a join: empty means all interfaces.
func listenAgain(was, from, to string, own []netip.Addr) string {
	if listen := hostport.Listen(was, from, to, own); to != "" && hostport.IsFixed(listen) {
		return listen
	}
	return ""
}

// warnListen warns if a manager will listen on all interfaces, although it had a fixed --listen-addr.
// Without a report about that manager, this host's manager is the best guess.
func (p *Plan) warnListen(name, nodeID, addr string) {
	e := &p.Evidence
	was := cmp.Or(e.reported(nodeID, func(p Position) string { return p.Listen }), e.listen)
	if hostport.IsFixed(was) && e.listenAddr(nodeID, addr) == "" {
		p.Warnings = append(p.Warnings, name+" will listen on all interfaces. If it needs a specific --listen-addr, join it manually")
	}
}

// reported returns the first reported value for a manager.
func (e *Evidence) reported(nodeID string, field func(Position) string) string {
	for _, p := range e.reports(nodeID) {
		if text := field(p); text != "" {
			return text
		}
	}
	return ""
}

// reports returns the reports about a manager from its host and its agent.
func (e *Evidence) reports(nodeID string) []Position {
	all := slices.Clone(e.Others)
	for _, p := range e.Elsewhere() {
		if p.Agent != nil {
			all = append(all, *p.Agent)
		}
	}
	return slices.DeleteFunc(all, func(p Position) bool { return p.NodeID != nodeID })
}
