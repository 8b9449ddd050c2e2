package history_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// timelines is a swarm whose agents ship to a directory. Its workers are configured alike, so that
// they can become managers or copies.
type timelines struct{ *shippers }

func newTimelines(t *testing.T, o lab.Options) *timelines {
	t.Helper()
	s := &timelines{&shippers{Agents: e2e.NewFixture(t, o).Agents()}}
	for _, n := range s.Lab.Nodes() {
		s.Write(n.ConfigFile(), fmt.Sprintf("%sstores: [%q]\nrecipients: [%q]\nshipping: {every: 200ms}\n", s.Read(n.ConfigFile()), s.Store(), s.Recipient))
	}
	return s
}

// create makes secrets through a manager, and waits until its agent has shipped them.
func (s *timelines) create(node string, names ...string) {
	s.Helper()
	for _, name := range names {
		_, err := s.Secret(node, name)
		s.Check(err)
	}
	s.awaitStored(node)
}

func (s *timelines) awaitStored(node string) {
	s.Helper()
	s.WaitFor(node+" has shipped its log", func() bool {
		end, err := raftlog.ReadEnd(os.DirFS(s.Node(node).SwarmDir()), raftlog.End{})
		return err == nil && s.shipping(node).Index >= end.Index
	})
}

// now returns a time that no write is close to. A removal has the time at which it was seen.
func (s *timelines) now() string {
	time.Sleep(300 * time.Millisecond)
	defer time.Sleep(300 * time.Millisecond)
	return time.Now().UTC().Format(time.RFC3339Nano)
}

func (s *timelines) live(node string) string {
	return strings.Join(slices.Sorted(slices.Values(strings.Fields(s.Succeed(node, "docker secret ls --format '{{.Name}}'")))), " ")
}

// testSecret matches the names of the secrets in these tests.
var testSecret = regexp.MustCompile(`\bs-[a-z0-9-]+`)

// wantStored compares the secrets in the store at a point with a sorted list.
func (s *timelines) wantStored(want string, flags ...string) {
	s.Helper()
	out := s.On("m1", slices.Concat([]string{"log", "state", "secret"}, s.SnapshotFlags(), flags)...)
	if got := strings.Join(slices.Compact(slices.Sorted(slices.Values(testSecret.FindAllString(out, -1)))), " "); got != want {
		s.Errorf("with %v the store has %q, want %q", flags, got, want)
	}
}

func (s *timelines) wantAmbiguous(flags ...string) {
	s.Helper()
	s.WantExit(2, "several timelines match", "m1", slices.Concat([]string{"log", "state", "secret"}, s.SnapshotFlags(), flags)...)
}

// timeline returns the ID and the cause of the timeline of a new backup.
func (s *timelines) timeline(node string) (id, cause string) {
	s.Helper()
	m := struct{ Timeline struct{ ID, Cause string } }{}
	m.Timeline.ID = "initial"
	s.Decode(s.On(node, "backup", "--mode", "hot", "-o", "json"), &m)
	return m.Timeline.ID, m.Timeline.Cause
}

// loseAndRestore loses the only manager with all state of swarmdr, and recovers it from the store.
func (s *timelines) loseAndRestore(flags ...string) {
	s.Helper()
	s.EndAgent("m1", syscall.SIGKILL)
	s.Succeed("m1", "docker swarm leave --force")
	s.Check(os.RemoveAll(filepath.Join(s.Node("m1").Dir(), "swarmdr")))
	s.BringBack("m1", slices.Concat(s.SnapshotFlags(), []string{"--any-signer"}, flags), nil)
}

func (s *timelines) expire(node string) {
	s.Helper()
	s.On(node, "snapshot", "expire", "--keep-last", "1", "--allow-shrink", "--delete")
}

// copyDir replaces a directory with a copy of another one.
func (s *timelines) copyDir(from, to string) {
	s.Helper()
	s.Succeed("m1", fmt.Sprintf("rm -rf %[2]s && cp -a --sparse=always %[1]s %[2]s", from, to))
}
