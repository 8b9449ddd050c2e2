package runbook

import (
	"net"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// placeholders holds this host's values for runbook placeholders, the source of the managers' names,
// and the unreachable managers. LOST is never set to those managers: the user must first confirm that
// they are lost.
type placeholders struct {
	values      map[string]string
	user        string // who logs in to the other hosts
	from        string
	unreachable []string
	isReachable bool // this manager
}

func newPlaceholders(cfg config.Config, user string) placeholders {
	return placeholders{
		values: configuredValues(cfg),
		user:   sanitize.ShellWord(user),
		from:   "Nothing is known about this swarm: neither its API nor a log on this host is available.",
	}
}

func (p *placeholders) addQuorum(q health.Quorum) {
	if !slices.ContainsFunc(q.Managers, func(m health.Member) bool { return m.Hostname != "" }) {
		return
	}
	p.addManagers(q.Managers)
	p.from = "Names and addresses are the current ones from the API."
	if q.Source == "log" {
		p.from = "Names and addresses are those in the raft log of this manager: the API is unavailable."
	}
}

func configuredValues(cfg config.Config) map[string]string {
	values := map[string]string{"SWARMDIR": host.DefaultSwarmDir, "STATEDIR": cfg.StateDir, "RECIPIENT": formatRecipients(cfg.Recipients)}
	if cfg.SwarmDir != "" {
		values["SWARMDIR"] = cfg.SwarmDir
	}
	// Without recipients, the default store has no backups: the host has no configuration.
	if len(cfg.Stores) > 0 && (len(cfg.Recipients) > 0 || !cfg.Stores[0].SameAs(config.Default().Stores[0])) {
		values["STORE"] = cfg.Stores[0].URL
	}
	if !config.IsCredential(cfg.UnlockKeyFile) {
		values["KEYFILE"] = cfg.UnlockKeyFile
	}
	if !config.IsCredential(cfg.Drill.IdentityFile) {
		values["IDENTITY"] = cfg.Drill.IdentityFile
	}
	return values
}

// formatRecipients joins the recipients for use after a leading --recipient.
func formatRecipients(recipients []string) string {
	var quoted []string
	for _, r := range recipients {
		if strings.Contains(r, " ") { // an ssh key
			r = "'" + r + "'"
		}
		quoted = append(quoted, r)
	}
	return strings.Join(quoted, " --recipient ")
}

// addManagers fills in the unreachable managers, and one reachable manager.
func (p *placeholders) addManagers(managers []health.Member) {
	var flags, others []string
	count := map[string]int{}
	for _, m := range managers {
		count[m.Hostname]++
	}
	for _, m := range managers {
		if m.Hostname == "" {
			continue
		}
		host, _, err := net.SplitHostPort(m.Addr)
		if err != nil {
			continue
		}
		name := sanitize.NameOrID(m.Hostname, m.NodeID, count[m.Hostname])
		flag := "--manager " + name + "=ssh://" + p.user + "@" + inURL(host)
		if !m.Self {
			others = append(others, flag)
		}
		switch {
		case m.Self && hasAddress(host):
			p.values["ADDRESS"], p.isReachable = host, m.Reach == "reachable"
		case m.Self:
		case m.Reach == "unreachable":
			p.unreachable = append(p.unreachable, name)
			flags = append(flags, flag)
		case m.Reach == "reachable" && p.values["SERVING"] == "":
			p.values["SERVING"] = flag
		}
	}
	p.values["MANAGERS"], p.values["OTHERS"] = strings.Join(flags, " "), strings.Join(others, " ")
	if len(p.unreachable) == 1 {
		p.values["MANAGER"] = p.unreachable[0]
	}
}

// forRunbook removes the values that mean something else in a runbook.
func (p *placeholders) forRunbook(name string) {
	var wrong []string
	switch name {
	case "new-addresses": // the swarm still knows the old addresses
		wrong = []string{"MANAGERS", "OTHERS", "SERVING", "MANAGER", "SNAPSHOT"}
	case "all-managers-lost": // new hosts may have other addresses
		wrong = []string{"MANAGERS", "OTHERS", "SERVING", "ADDRESS"}
	case "ransomware": // it continues on clean hosts, with a copy of the store
		wrong = []string{"MANAGERS", "OTHERS", "SERVING", "ADDRESS", "STORE"}
	case "snapshot-bad": // STORE is not the first store
		wrong = []string{"STORE", "ADDRESS"}
	case "replace-host": // ADDRESS belongs to a manager that works
		if !p.isReachable {
			wrong = []string{"ADDRESS"}
		}
	default: // ADDRESS is a new one, or belongs to another manager
		wrong = []string{"ADDRESS"}
	}
	for _, word := range wrong {
		delete(p.values, word)
	}
}

// inURL puts an IPv6 address in brackets.
func inURL(host string) string {
	if strings.Contains(host, ":") {
		return "[" + host + "]"
	}
	return host
}

// hasAddress reports whether this host has that address. It may have changed.
func hasAddress(host string) bool {
	addrs, err := net.InterfaceAddrs()
	if err != nil { // the agent's sandbox has no netlink
		conn, err := net.ListenPacket("udp", net.JoinHostPort(host, "0"))
		return err == nil && conn.Close() == nil
	}
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		ip, _, err := net.ParseCIDR(a.String())
		return err == nil && ip.Equal(net.ParseIP(host))
	})
}
