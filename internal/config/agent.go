package config

import (
	"fmt"
	"net"
	"strconv"
	"time"
)

// Agent configures the service that runs schedules, monitors the swarm, serves its status and sends
// notifications.
type Agent struct {
	// Listen is the HOST:PORT for the agents of other managers, which authenticate with the
	// swarm's own certificates. Use the same port on all managers. The value "", with the
	// quotes, turns it off.
	Listen string `yaml:"listen"`
	// Socket is a local unix socket with mode 0600. It serves the report, metrics and
	// status page, and accepts commands for the agent.
	Socket string `yaml:"socket"`
	// HTTP is a loopback HOST:PORT for metrics and the status page, without TLS. If it is
	// empty, only the socket serves them.
	HTTP string `yaml:"http" example:"127.0.0.1:23780"`
	// Interval is how often the agent checks this manager and the swarm.
	Interval Duration `yaml:"interval"`
	// PeersTimeout is the timeout for requests to the other agents.
	PeersTimeout Duration `yaml:"peers_limit"`
	// ShareSettings provides this configuration, with the credentials of stores and
	// notifications, to `swarmdr setup` on other managers of this swarm.
	ShareSettings bool `yaml:"share_settings" example:"true"`
	// Debug serves profiles of the agent itself below /debug on the socket.
	Debug bool `yaml:"debug" example:"true"`
}

// Linux allows 108 bytes for a socket's path, including the final 0: unix(7).
const maxSocketPath = 107

func (a *Agent) check(addProblem func(field, text string)) {
	if a.Listen != "" {
		checkAddr("agent.listen", a.Listen, addProblem)
	}
	if a.HTTP != "" && checkAddr("agent.http", a.HTTP, addProblem) && !isLoopback(a.HTTP) {
		addProblem("agent.http", "expected a loopback address, such as 127.0.0.1:23780, because this listener has no authentication")
	}
	if len(a.Socket) > maxSocketPath {
		addProblem("agent.socket", fmt.Sprintf("the path has %d bytes, but a socket path can have at most %d", len(a.Socket), maxSocketPath))
	}
	if i := time.Duration(a.Interval); i < time.Second || i > time.Hour {
		addProblem("agent.interval", "expected 1s to 1h")
	}
	if l := time.Duration(a.PeersTimeout); l < 100*time.Millisecond || l > time.Minute {
		addProblem("agent.peers_limit", "expected 100ms to 1m")
	}
}

func checkAddr(field, addr string, addProblem func(field, text string)) bool {
	_, port, err := net.SplitHostPort(addr)
	if n, badPort := strconv.ParseUint(port, 10, 16); err != nil || badPort != nil || n == 0 {
		addProblem(field, fmt.Sprintf("address %q: expected HOST:PORT or :PORT", addr))
		return false
	}
	return true
}

func isLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// Metrics configures outputs for the metrics in addition to the agent's endpoint.
type Metrics struct {
	// Textfile is the file to write for the textfile collector of node_exporter.
	Textfile string `yaml:"textfile" example:"/var/lib/prometheus/node-exporter/swarmdr.prom"`
}

// Drill configures test recoveries.
type Drill struct {
	// IdentityFile holds the age identity that decrypts the snapshots. Use credential:NAME
	// for a systemd credential.
	IdentityFile string `yaml:"identity_file" example:"credential:drill-identity"`
}
