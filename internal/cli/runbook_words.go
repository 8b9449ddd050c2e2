package cli

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// runbookWords holds this host's values for runbook placeholders, the source of the
// managers' names, and the managers that do not answer. LOST is never set to those: the
// user must first confirm that they are lost.
type runbookWords struct {
	values map[string]string
	from   string
	silent []string
}

// collectWords asks the swarm, reads the log on disk if there is no answer, and takes the rest
// from the configuration.
func (o *runbookOptions) collectWords(ctx context.Context, cfg config.Config) runbookWords {
	known := newRunbookWords(cfg)
	seen, err := o.readQuorum(ctx, cfg)
	if err != nil {
		slog.Info("the names of this swarm are not known", "err", err)
		return known
	}
	known.addQuorum(seen.Quorum)
	return known
}

func newRunbookWords(cfg config.Config) runbookWords {
	return runbookWords{values: configuredWords(cfg), from: "Nothing is known of this swarm: neither its API nor a log on this host is available."}
}

func (w *runbookWords) addQuorum(q health.Quorum) {
	if !slices.ContainsFunc(q.Managers, func(m health.Member) bool { return m.Hostname != "" }) {
		return
	}
	w.addManagers(q.Managers)
	w.from = "Names and addresses are the current ones from the API."
	if q.Source == "log" {
		w.from = "Names and addresses are those in the raft log of this manager: the API is unavailable."
	}
}

func configuredWords(cfg config.Config) map[string]string {
	values := map[string]string{"SWARMDIR": host.UsualSwarmDir, "RECIPIENT": recipientWords(cfg.Recipients)}
	if cfg.SwarmDir != "" {
		values["SWARMDIR"] = cfg.SwarmDir
	}
	if len(cfg.Stores) > 0 {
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

// recipientWords joins the recipients for use after a leading --recipient.
func recipientWords(recipients []string) string {
	var words []string
	for _, r := range recipients {
		if strings.Contains(r, " ") { // an ssh key
			r = "'" + r + "'"
		}
		words = append(words, r)
	}
	return strings.Join(words, " --recipient ")
}

// readQuorum does what `swarmdr quorum` does. It does not wait for a long log: reading ends
// with this process.
func (o *runbookOptions) readQuorum(ctx context.Context, cfg config.Config) (health.Result, error) {
	client, err := engine.Connect(o.Resolve(cfg), engine.Options{})
	if err != nil {
		return health.Result{}, err
	}
	l := newQuorumChecker(&quorumOptions{configOptions: o.configOptions, dockerHostOptions: o.dockerHostOptions, keyOptions: o.keyOptions}, cfg, client)
	ctx, cancel := context.WithTimeout(ctx, runbookLimit*9/10)
	defer cancel()
	type answer struct {
		seen health.Result
		err  error
	}
	answers := make(chan answer, 1)
	go func() {
		seen, err := l.check(ctx)
		client.Close()
		answers <- answer{seen, err}
	}()
	select {
	case a := <-answers:
		return a.seen, a.err
	case <-time.After(runbookLimit):
		return health.Result{}, context.DeadlineExceeded
	}
}

// addManagers fills in the managers that do not answer, and one that does.
func (w *runbookWords) addManagers(managers []health.Member) {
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
		flag := "--manager " + name + "=ssh://root@" + inURL(host)
		if !m.Self {
			others = append(others, flag)
		}
		switch {
		case m.Self && hasAddress(host):
			w.values["ADDRESS"] = host
		case m.Self:
		case m.Reach == "unreachable":
			w.silent, flags = append(w.silent, name), append(flags, flag)
		case m.Reach == "reachable" && w.values["SERVING"] == "":
			w.values["SERVING"] = flag
		}
	}
	w.values["MANAGERS"], w.values["OTHERS"] = strings.Join(flags, " "), strings.Join(others, " ")
	if len(w.silent) == 1 {
		w.values["MANAGER"] = w.silent[0]
	}
}

// forRunbook removes words that would be wrong in a runbook: after the managers have
// moved, the swarm still knows the old addresses.
func (w *runbookWords) forRunbook(name string) {
	if name == "new-addresses" {
		delete(w.values, "MANAGERS")
		delete(w.values, "OTHERS")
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
