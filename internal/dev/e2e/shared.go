package e2e

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// healthy has the swarms that tests have left healthy.
var healthy struct {
	sync.Mutex
	labs map[SwarmCase][]*lab.Lab
}

// NewSharedFixture has three managers and a worker. It is for a test that leaves its swarm
// as it found it: with all managers reachable, the same unlock key, and the configurations
// of the hosts. The next such test takes it over.
func NewSharedFixture(t *testing.T, c SwarmCase) *Fixture {
	t.Helper()
	t.Parallel()
	labtest.AwaitProcessors(t)
	c.Engine = cmp.Or(c.Engine, InstalledFirst(t)[0])
	l := takeHealthy(c)
	if l == nil {
		l = newSharedLab(t, c)
	}
	l.Report = func(line string) { t.Logf("lab: %s", line) }
	f := newFixtureOn(t, l)
	t.Cleanup(func() {
		if t.Failed() {
			labtest.Show(t, l)
		} else if f.tidied() {
			leaveHealthy(c, l)
			return
		}
		f.Check(endShared(l))
	})
	return f
}

func newSharedLab(t *testing.T, c SwarmCase) *lab.Lab {
	t.Helper()
	labtest.Need(t)
	dir, err := os.MkdirTemp("", "lab-")
	if err != nil {
		t.Fatal(err)
	}
	o := withPrograms(c.Lab(3, 1))
	o.Dir = filepath.Join(dir, "lab")
	l, err := lab.Up(t.Context(), o)
	if err != nil {
		t.Fatalf("lab up: %v", err)
	}
	return l
}

func takeHealthy(c SwarmCase) *lab.Lab {
	healthy.Lock()
	defer healthy.Unlock()
	free := healthy.labs[c]
	if len(free) == 0 {
		return nil
	}
	healthy.labs[c] = free[1:]
	return free[0]
}

func leaveHealthy(c SwarmCase, l *lab.Lab) {
	l.Report = nil
	healthy.Lock()
	defer healthy.Unlock()
	if healthy.labs == nil {
		healthy.labs = map[SwarmCase][]*lab.Lab{}
	}
	healthy.labs[c] = append(healthy.labs[c], l)
}

func endShared(l *lab.Lab) error {
	return errors.Join(l.Down(context.Background()), os.RemoveAll(filepath.Dir(l.Dir())))
}

// endAllShared shuts down the shared swarms that are no longer needed.
func endAllShared() error {
	var failed []error
	for _, labs := range healthy.labs {
		for _, l := range labs {
			failed = append(failed, endShared(l))
		}
	}
	return errors.Join(failed...)
}

// tidy removes all objects. A network goes once no task uses it.
const tidy = `set -e
docker service ls -q | xargs -r docker service rm
docker secret ls -q | xargs -r docker secret rm
docker config ls -q | xargs -r docker config rm
docker node ls -q | xargs -rn 1 docker node update --availability active
for i in $(seq 60); do
	docker network prune -f
	test "$(docker network ls -q -f driver=overlay | wc -l)" -gt 1 || exit 0
	sleep 1
done
exit 1`

// tidied removes the test's objects, and reports whether the swarm is healthy.
func (f *Fixture) tidied() bool {
	d := f.Verdict("m1")
	if d.Reachable != len(f.Managers()) || d.Leader == "" {
		return false
	}
	if out, err := f.Node("m1").Command(context.Background(), "bash", "-c", tidy).CombinedOutput(); err != nil {
		f.Logf("tidy: %v\n%s", err, out)
		return false
	}
	for _, n := range f.Lab.Nodes() {
		f.Check(os.RemoveAll(filepath.Join(n.Dir(), "swarmdr")))
	}
	return true
}
