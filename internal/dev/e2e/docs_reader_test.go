package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// reader follows documents on a host of a lab.
type reader struct {
	*fixture
	here      string
	home      string // where its commands run
	config    string
	move      func(host string) // switches to the host that a document names
	rehearsal string            // the lab that a document makes
	words     map[string]string // substitutions
	befores   map[string]func() // hooks that run before a line, by prefix
	codes     map[string]int    // nonzero exit codes, by prefix of the line
}

func newReader(t *testing.T, o lab.Options, here string) *reader {
	t.Helper()
	f := newFixture(t, o)
	r := &reader{
		fixture: f, here: here, home: f.dir, config: filepath.Join(f.dir, "config.yaml"),
		rehearsal: filepath.Join(filepath.Dir(f.lab.Dir()), "rehearsal"),
		befores:   map[string]func(){}, codes: map[string]int{},
		words: map[string]string{
			"/root/unlock.key": f.lab.UnlockKeyFile(), "file unlock.key": "file " + f.lab.UnlockKeyFile(),
			"age1...": f.recipient,
		},
	}
	for i, name := range f.managers() { // the hosts of a lab have no sshd; ssh:// is tested in package engine
		r.words[fmt.Sprintf("ssh://root@10.0.0.%d", i+1)] = f.node(name).DockerHost()
	}
	own, err := os.ReadFile(f.node(here).ConfigFile())
	f.check(err)
	f.write(r.config, fmt.Sprintf("%sstores: [%q]\nrecipients: [%q]\n", own, f.store(), f.recipient))
	t.Cleanup(func() {
		if out, err := exec.Command(exe, "lab", "down", "--dir", r.rehearsal).CombinedOutput(); err != nil {
			t.Errorf("lab down: %v\n%s", err, out)
		}
	})
	return r
}

// awaitHealthy waits until the reader's host reports a healthy quorum. On a busy host the API may time
// out.
func (r *reader) awaitHealthy() {
	r.Helper()
	r.waitFor("the quorum is well", func() bool {
		_, _, code := r.try(r.here, "quorum")
		return code == 0
	})
}

// follow runs lines of documents, and keeps values from their output for later lines.
func (r *reader) follow(lines []docLine) {
	r.Helper()
	for _, l := range lines {
		if r.move != nil {
			r.move(l.host)
		}
		want := 0
		for begins, code := range r.codes {
			if strings.HasPrefix(l.line, begins) {
				want = code
			}
		}
		for begins, do := range r.befores {
			if strings.HasPrefix(l.line, begins) {
				do()
			}
		}
		out, code := r.shell(r.here, r.fill(l.line))
		if code != want {
			r.Errorf("%s, %s: %s: exit %d, want %d", l.document, l.section, l.line, code, want)
		}
		if strings.Contains(l.line, "key new") {
			r.words["age1..."] = strings.TrimSpace(out)
		}
		r.learnToken(out)
	}
}

// learnToken saves a plan's token for the next command that needs it.
func (r *reader) learnToken(out string) {
	if token := regexp.MustCompile(`--confirm (\w+)`).FindStringSubmatch(out); token != nil {
		r.words["TOKEN"], r.words["k3jx7wq2ma"] = token[1], token[1]
	}
}

// fill substitutes this host's values into a line.
func (r *reader) fill(line string) string {
	longest := slices.SortedFunc(maps.Keys(r.words), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b))
	})
	var pairs []string
	for _, word := range longest {
		pairs = append(pairs, word, r.words[word])
	}
	line = strings.NewReplacer(pairs...).Replace(line)
	if verb, ok := strings.CutPrefix(line, "swarmdr lab "); ok {
		verb, rest, _ := strings.Cut(verb, " ")
		return "swarmdr lab " + verb + " --dir " + r.rehearsal + " " + rest
	}
	return "cd " + r.home + " && export SWARMDR_CONFIG=" + r.config + " && " + line
}
