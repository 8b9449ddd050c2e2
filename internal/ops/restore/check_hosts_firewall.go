package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

func portRemedy(to *peer, e probe.Endpoint, blocked []*peer) string {
	commands := func(open func(engine.RemoteHost, probe.Endpoint, string) string) string {
		var all []string
		for _, from := range blocked {
			command := open(to.login, e, from.address())
			if !slices.Contains(all, command) && (from.address() != "" || !needsSource(e)) {
				all = append(all, command)
			}
		}
		return strings.Join(all, " && ")
	}
	ufw, firewalld := commands(ufwCommand), commands(firewalldCommand)
	switch {
	case ufw == "":
	case to.login.Firewall == engine.Firewalld:
		return fmt.Sprintf("As root on %s, run `%s`. If the port stays closed, check firewalld's zones and the firewall of the network.", e.Host, firewalld)
	case to.login.Firewall != "":
		return fmt.Sprintf("As root on %s, run `%s`. If the port stays closed, check the firewall of the network.", e.Host, ufw)
	case to.login.User == "":
		return fmt.Sprintf("Open it in the firewalls. If %s has ufw, run `%s` there as root. With firewalld, run `%s`.", e.Host, ufw, firewalld)
	}
	return "Check the address, and open the port for the swarm's nodes in the firewalls of the host and of the network."
}

// needsSource is true for VXLAN, which has no authentication.
func needsSource(e probe.Endpoint) bool { return e.Port == probe.Data }

func ufwCommand(h engine.RemoteHost, e probe.Endpoint, from string) string {
	allow := "ufw allow "
	if h.Firewall == engine.UFWWithDenials { // the first rule that matches wins
		allow = "ufw prepend allow "
	}
	if needsSource(e) {
		return fmt.Sprintf("%sfrom %s to any port %s proto udp", allow, sanitize.ShellWord(from), e.Port)
	}
	return allow + e.Name()
}

// firewalldCommand adds the rule twice, because --reload can drop Docker's rules, and --runtime-to-permanent
// would save unrelated ones.
func firewalldCommand(h engine.RemoteHost, e probe.Endpoint, from string) string {
	rule := "--add-port=" + e.Name()
	if needsSource(e) {
		family := "ipv4"
		if strings.Contains(from, ":") {
			family = "ipv6"
		}
		rule = "--add-rich-rule=" + sanitize.ShellWord(fmt.Sprintf("rule family=%s source address=%s port port=%s protocol=udp accept", family, from, e.Port))
	}
	if zone := h.FirewalldZone(from, e.Host); zone != "" {
		rule = "--zone=" + sanitize.ShellWord(zone) + " " + rule
	}
	return "firewall-cmd " + rule + " && firewall-cmd --permanent " + rule
}
