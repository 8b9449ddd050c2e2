package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/docs/runbooks"
)

// Runbook follows a runbook verbatim on the hosts of a lab. It replaces the placeholders in capitals,
// such as TOKEN with the token of the latest plan. It also replaces systemctl, because the hosts have
// no systemd. They have no sshd either, so MANAGERS and SERVING name dockerd sockets (ssh:// is tested
// in package engine).
type Runbook struct {
	*Fixture
	Page  string
	Here  string              // the default host for a block
	Words map[string]string   // values of the placeholders
	Hosts map[string][]string // by the text after "# on"
	Notes []*Note
}

// Note has a test's settings for the lines of a section that have a given prefix.
type Note struct {
	section, line string
	Code          int    // the expected exit code
	Before, After func() // the operator's manual steps, or nil
	Said          []string
	Flags         string // appended to the line
	Skip          bool   // the runbook says that the line does not apply
	used          bool
	Out           string // what it printed
}

// At returns the note for the lines of a section with this prefix. The caller sets its fields.
func (r *Runbook) At(section, line string) *Note {
	n := &Note{section: section, line: line}
	r.Notes = append(r.Notes, n)
	return n
}

// Follow runs the commands of these sections, by default of all except "Roll back".
func (r *Runbook) Follow(sections ...string) {
	r.Helper()
	if len(sections) == 0 {
		sections = []string{"Confirm the problem", "What to do", "Verify the result"}
	}
	for _, s := range sections {
		for _, block := range Blocks(r.Section(s), "sh") {
			r.block(s, block)
		}
	}
	for _, n := range r.Notes {
		if !n.used {
			r.Errorf("no line %q in %q", n.line, n.section)
		}
	}
}

// block runs a code block on the host that its first line names: "# on m2".
func (r *Runbook) block(section, block string) {
	r.Helper()
	hosts := []string{r.Here}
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

func (r *Runbook) hostsOf(on string) []string {
	if hosts := r.Hosts[on]; len(hosts) > 0 {
		return hosts
	}
	return []string{r.filled(on)}
}

// filled replaces the placeholders in a line. SWARMDIR and STATEDIR differ between the hosts of a lab.
func (r *Runbook) filled(line string) string {
	r.Helper()
	filled, left := runbooks.Runbook{Text: "`" + line + "`"}.Fill(r.Words)
	if len(left) > 0 {
		r.Fatalf("%s: no value for %v", line, left)
	}
	return strings.Trim(filled, "`")
}

func (r *Runbook) line(section, host, line string) {
	r.Helper()
	r.Words["SWARMDIR"] = r.Node(host).SwarmDir()
	r.Words["STATEDIR"] = filepath.Join(r.Node(host).Dir(), "swarmdr")
	n := r.noteOf(section, line)
	if n.Skip {
		return
	}
	if n.Before != nil {
		n.Before()
	}
	if strings.Contains(line, "swarmdr recover run") {
		defer r.RevivePanicked()()
	}
	filled := r.filled(line) + n.Flags
	var out string
	code := -1
	run := func() (string, bool) {
		out, code = r.Shell(host, "{ "+filled+"\n} 2>&1")
		return out, code == n.Code && !strings.Contains(out, "is still reconnecting after a restart")
	}
	if strings.Contains(line, "swarmdr quorum") {
		r.awaitQuorumLine(fmt.Sprintf("%s on %s: exit code %d", filled, host, n.Code), run)
	} else if _, ok := run(); !ok {
		r.Fatalf("%s, %s, on %s: %s: exit %d, want %d", r.Page, section, host, filled, code, n.Code)
	}
	n.Out = out
	for _, words := range n.Said {
		if !strings.Contains(out, words) {
			r.Errorf("%s on %s does not say %q", filled, host, words)
		}
	}
	if found := regexp.MustCompile(`--confirm ([a-z0-9]{6,})`).FindStringSubmatch(out); found != nil {
		r.Words["TOKEN"] = found[1]
	}
	if n.After != nil {
		n.After()
	}
}

var gossipClosed = regexp.MustCompile(`(\S+) has no overlay networks`)

// awaitQuorumLine repeats a `swarmdr quorum` until it has the right exit code. A runbook's own
// `docker swarm unlock` may leave a manager without overlay networks. The finding says to restart
// dockerd there, so the test does that once.
func (r *Runbook) awaitQuorumLine(what string, run func() (out string, ok bool)) {
	r.Helper()
	restarted := false
	r.WaitFor(what, func() bool {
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
func (f *Fixture) restartUnlocked(name string) {
	f.Helper()
	c := f.Client(name)
	defer c.Close()
	key, err := c.SwarmGetUnlockKey(f.Context())
	f.Check(err)
	f.Stop(name)
	f.Start(name)
	if key.Key != "" {
		_ = f.SendKey(f.Context(), name, key.Key) // An agent may have been faster.
	}
}

func (r *Runbook) noteOf(section, line string) *Note {
	for _, n := range r.Notes {
		if n.section == section && strings.HasPrefix(line, n.line) {
			n.used = true
			return n
		}
	}
	return &Note{}
}

// Section is SectionOf for this runbook's page.
func (r *Runbook) Section(title string) string {
	r.Helper()
	return SectionOf(r.T, r.Page, title)
}

// SectionOf returns the text of a section, such as "What to do", or of a subsection, whose title
// follows a slash.
func SectionOf(t *testing.T, runbook, title string) string {
	t.Helper()
	book, err := runbooks.Read(runbook)
	if err != nil {
		t.Fatal(err)
	}
	text, mark := book.Text, "\n## "
	for part := range strings.SplitSeq(title, "/") {
		_, rest, found := strings.Cut(text, mark+part+"\n")
		if !found {
			t.Fatalf("%s has no section %q", runbook, title)
		}
		text, _, _ = strings.Cut("\n"+rest, mark)
		mark = "\n### "
	}
	return text
}
