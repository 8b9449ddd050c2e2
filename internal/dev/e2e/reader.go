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

// Reader follows documents on a host of a lab.
type Reader struct {
	*Fixture
	Here      string
	Home      string // where its commands run
	Config    string
	Move      func(host string) // switches to the host that a document names
	Rehearsal string            // the lab that a document makes
	Words     map[string]string // substitutions
	Befores   map[string]func() // hooks that run before a line, by prefix
	Codes     map[string]int    // nonzero exit codes, by prefix of the line
}

// NewReader starts a lab and returns a reader on the named host. It makes the test parallel.
func NewReader(t *testing.T, o lab.Options, here string) *Reader {
	t.Helper()
	f := NewFixture(t, o)
	r := &Reader{
		Fixture: f, Here: here, Home: f.Dir, Config: filepath.Join(f.Dir, "config.yaml"),
		Rehearsal: filepath.Join(filepath.Dir(f.Lab.Dir()), "rehearsal"),
		Befores:   map[string]func(){}, Codes: map[string]int{},
		Words: map[string]string{
			"/root/unlock.key": f.Lab.UnlockKeyFile(), "file unlock.key": "file " + f.Lab.UnlockKeyFile(),
			"age1...": f.Recipient,
		},
	}
	for i, name := range f.Managers() { // the hosts of a lab have no sshd; ssh:// is tested in package engine
		r.Words[fmt.Sprintf("ssh://root@10.0.0.%d", i+1)] = f.Node(name).DockerHost()
	}
	own, err := os.ReadFile(f.Node(here).ConfigFile())
	f.Check(err)
	f.Write(r.Config, fmt.Sprintf("%sstores: [%q]\nrecipients: [%q]\n", own, f.Store(), f.Recipient))
	t.Cleanup(func() {
		if out, err := exec.Command(Exe, "lab", "down", "--dir", r.Rehearsal).CombinedOutput(); err != nil {
			t.Errorf("lab down: %v\n%s", err, out)
		}
	})
	return r
}

// Follow runs lines of documents, and keeps values from their output for later lines.
func (r *Reader) Follow(lines []DocLine) {
	r.Helper()
	for _, l := range lines {
		if r.Move != nil {
			r.Move(l.host)
		}
		want := 0
		for begins, code := range r.Codes {
			if strings.HasPrefix(l.Line, begins) {
				want = code
			}
		}
		for begins, do := range r.Befores {
			if strings.HasPrefix(l.Line, begins) {
				do()
			}
		}
		out, code := r.Shell(r.Here, r.Fill(l.Line))
		if code != want {
			r.Errorf("%s, %s: %s: exit %d, want %d", l.Document, l.Section, l.Line, code, want)
		}
		if strings.Contains(l.Line, "key new") {
			r.Words["age1..."] = strings.TrimSpace(out)
		}
		r.LearnToken(out)
	}
}

// LearnToken saves a plan's token for the next command that needs it.
func (r *Reader) LearnToken(out string) {
	if token := regexp.MustCompile(`--confirm (\w+)`).FindStringSubmatch(out); token != nil {
		r.Words["TOKEN"], r.Words["k3jx7wq2ma"] = token[1], token[1]
	}
}

// Fill substitutes this host's values into a line.
func (r *Reader) Fill(line string) string {
	longest := slices.SortedFunc(maps.Keys(r.Words), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b))
	})
	var pairs []string
	for _, word := range longest {
		pairs = append(pairs, word, r.Words[word])
	}
	line = strings.NewReplacer(pairs...).Replace(line)
	if verb, ok := strings.CutPrefix(line, "swarmdr lab "); ok {
		verb, rest, _ := strings.Cut(verb, " ")
		return "swarmdr lab " + verb + " --dir " + r.Rehearsal + " " + rest
	}
	return "cd " + r.Home + " && export SWARMDR_CONFIG=" + r.Config + " && " + line
}
