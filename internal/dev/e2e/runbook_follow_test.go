package e2e

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// follow runs the commands of these sections, by default of all except "Roll back".
func (r *runbook) follow(sections ...string) {
	r.Helper()
	if len(sections) == 0 {
		sections = []string{"Confirm the problem", "What to do", "Verify the result"}
	}
	for _, s := range sections {
		for _, block := range blocks(r.section(s), "sh") {
			r.block(s, block)
		}
	}
	for _, n := range r.notes {
		if !n.used {
			r.Errorf("no line %q in %q", n.line, n.section)
		}
	}
}

// block runs a code block on the host that its first line names: "# on m2".
func (r *runbook) block(section, block string) {
	r.Helper()
	hosts := []string{r.here}
	for line := range strings.Lines(block) {
		line = strings.TrimSpace(line)
		if on, found := strings.CutPrefix(line, "# on "); found {
			hosts = r.hostsOf(on)
			continue
		}
		line, _, _ = strings.Cut(line, " # ")
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		for _, host := range hosts {
			r.line(section, host, line)
		}
	}
}

func (r *runbook) hostsOf(on string) []string {
	if hosts := r.hosts[on]; len(hosts) > 0 {
		return hosts
	}
	return []string{r.filled(on)}
}

// filled replaces the placeholders in a line. SWARMDIR differs between the hosts of a lab.
func (r *runbook) filled(line string) string {
	r.Helper()
	filled, left := runbooks.Runbook{Text: "`" + line + "`"}.Fill(r.words)
	if len(left) > 0 {
		r.Fatalf("%s: no value for %v", line, left)
	}
	return strings.Trim(filled, "`")
}

func (r *runbook) line(section, host, line string) {
	r.Helper()
	r.words["SWARMDIR"] = r.node(host).SwarmDir()
	n := r.noteOf(section, line)
	if n.skip {
		return
	}
	if n.before != nil {
		n.before()
	}
	if strings.Contains(line, "swarmdr recover run") {
		defer r.revivePanicked()()
	}
	filled := r.filled(line) + n.flags
	var out string
	code := -1
	run := func() (string, bool) {
		out, code = r.shell(host, "{ "+filled+"\n} 2>&1")
		return out, code == n.code && !strings.Contains(out, "is still reconnecting after a restart")
	}
	if strings.Contains(line, "swarmdr quorum") {
		r.awaitQuorumLine(fmt.Sprintf("%s on %s: exit code %d", filled, host, n.code), run)
	} else if _, ok := run(); !ok {
		r.Fatalf("%s, %s, on %s: %s: exit %d, want %d", r.name, section, host, filled, code, n.code)
	}
	n.out = out
	for _, words := range n.said {
		if !strings.Contains(out, words) {
			r.Errorf("%s on %s does not say %q", filled, host, words)
		}
	}
	if found := regexp.MustCompile(`--confirm ([a-z0-9]{6,})`).FindStringSubmatch(out); found != nil {
		r.words["TOKEN"] = found[1]
	}
	if n.after != nil {
		n.after()
	}
}

var gossipClosed = regexp.MustCompile(`(\S+) has no overlay networks`)

// awaitQuorumLine repeats a `swarmdr quorum` until it has the right exit code. A runbook's own
// `docker swarm unlock` may leave a manager without overlay networks. The finding says to restart
// dockerd there, so the test does that once.
func (r *runbook) awaitQuorumLine(what string, run func() (out string, ok bool)) {
	r.Helper()
	restarted := false
	r.waitFor(what, func() bool {
		out, ok := run()
		if closed := gossipClosed.FindStringSubmatch(out); !ok && closed != nil && !restarted {
			r.Logf("restarting %s, which has no overlay networks", closed[1])
			r.restartUnlocked(closed[1])
			restarted = true
		}
		return ok
	})
}

// restartUnlocked asks dockerd for the unlock key, because a runbook may have rotated it.
func (f *fixture) restartUnlocked(name string) {
	f.Helper()
	c := f.client(name)
	defer c.Close()
	key, err := c.SwarmGetUnlockKey(f.Context())
	f.check(err)
	f.stop(name)
	f.start(name)
	if key.Key != "" {
		_ = f.sendKey(f.Context(), name, key.Key) // An agent may have been faster.
	}
}

// setsUp is the note for `swarmdr setup`, which cannot start an agent without systemd.
func (r *runbook) setsUp() *note {
	n := r.at("What to do", "swarmdr setup")
	n.flags = " --no-agent"
	return n
}

// wantManagers waits until the three managers are reachable and have a quorum.
func (r *runbook) wantManagers(node string) {
	r.Helper()
	r.wantReachable(node, 3)
}

func (r *runbook) wantReachable(node string, managers int) {
	r.Helper()
	r.waitFor(fmt.Sprintf("%d managers are reachable", managers), func() bool {
		var q health.Quorum
		out, _, _ := r.try(node, "quorum", "-o", "json")
		r.decode(out, &q)
		return q.HasQuorum && q.Voters == managers && q.Reachable == managers
	})
}

func (r *runbook) noteOf(section, line string) *note {
	for _, n := range r.notes {
		if n.section == section && strings.HasPrefix(line, n.line) {
			n.used = true
			return n
		}
	}
	return &note{}
}
