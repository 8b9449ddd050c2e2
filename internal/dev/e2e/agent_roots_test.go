package e2e

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAgentRoots: agents reach each other during and after a CA rotation, even on nodes whose
// certificate files are out of date.
func TestAgentRoots(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, testAgentRoots)
}

func testAgentRoots(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 2))
	a := f.agents()
	a.configure(onDemand)
	a.startAgent("m1", "m2", "m3")
	for _, name := range a.managers() {
		a.hears(name, a.managers()...)
	}
	old := f.rootFile("m1")
	ended := a.watchForRefusals()
	defer ended()
	f.hangRotation("m1")
	a.hearEachOther("m3")
	leaf := f.withoutChain("m2") // only the new CA verifies it
	a.restartAgent("m2")
	a.hearEachOther("m2")
	// The agents reach each other, but m2's backup rejects the edited files.
	if _, stderr, _ := a.try("m3", "backup", "--all", "--mode", "hot"); !strings.Contains(stderr, "stopped at m2: verify the copy") {
		t.Errorf("backup --all while the CA is rotated:\n%s", stderr)
	}
	a.hearEachOther("m3")
	f.start("w2")
	f.waitFor("the rotation ends", func() bool { return !f.rotating("m1") })
	f.waitFor("m1 trusts the new CA", func() bool { return !bytes.Equal(f.rootFile("m1"), old) })
	a.hearEachOther("m3")
	ended()

	// m1 has missed the end of the rotation.
	f.check(os.WriteFile(f.rootPath("m1"), old, 0o644))
	f.check(os.WriteFile(f.certPath("m2"), leaf, 0o644))
	a.restartAgent("m1", "m2")
	a.hears("m1", "m2")
	a.on("m1", "backup", "--all", "--mode", "hot")
	a.kill("m2", "m3")
	a.restartAgent("m1")
	a.hears("m1", "m2")
}

func (f *fixture) rootPath(name string) string {
	return filepath.Join(f.node(name).SwarmDir(), "certificates/swarm-root-ca.crt")
}

func (f *fixture) certPath(name string) string {
	return filepath.Join(f.node(name).SwarmDir(), "certificates/swarm-node.crt")
}

func (f *fixture) rootFile(name string) []byte {
	f.Helper()
	file, err := os.ReadFile(f.rootPath(name))
	f.check(err)
	return file
}

// withoutChain removes the intermediate certificates from the node's certificate file.
func (f *fixture) withoutChain(name string) []byte {
	f.Helper()
	leaf, _, found := bytes.Cut(f.certFile(name), []byte("-----END CERTIFICATE-----"))
	if !found {
		f.Fatal("no certificate")
	}
	leaf = append(leaf, "-----END CERTIFICATE-----\n"...)
	f.check(os.WriteFile(f.certPath(name), leaf, 0o644))
	return leaf
}

func (a *agents) restartAgent(names ...string) {
	a.Helper()
	for _, name := range names {
		a.endAgent(name, syscall.SIGTERM)
	}
	a.startAgent(names...)
}

// hears waits until an agent has new reports from the others.
func (a *agents) hears(name string, others ...string) {
	a.Helper()
	a.hearsSince(time.Now(), name, others...)
}

func (a *agents) hearsSince(from time.Time, name string, others ...string) {
	a.Helper()
	a.reportOf(name, "the words of the others", func(r health.Report) bool {
		heard := 0
		for _, m := range r.Quorum.Managers {
			for _, other := range others {
				if m.Hostname == other && m.Local != nil && m.Local.At.After(from) {
					heard++
				}
			}
		}
		return heard == len(others)
	})
}

// hearEachOther waits until the agents of m1 and another manager reach each other.
func (a *agents) hearEachOther(other string) {
	a.Helper()
	from := time.Now()
	a.hearsSince(from, "m1", other)
	a.hearsSince(from, other, "m1")
}

// watchForRefusals fails the test if m1 and m3 refuse each other before end is called. A
// timeout is no refusal, and no proof of contact either: the test calls hearEachOther in
// each phase of the rotation.
func (a *agents) watchForRefusals() (end func()) {
	stop, reports, late := make(chan bool), 0, 0
	var once sync.Once
	var listener sync.WaitGroup
	listener.Go(func() {
		for {
			for _, name := range []string{"m1", "m3"} {
				r, err := a.tryReport(name)
				reports++
				if errors.Is(err, context.DeadlineExceeded) {
					late++
				} else if err != nil {
					a.Errorf("%s: %v", name, err)
				}
				for _, m := range r.Quorum.Managers {
					switch {
					case m.Hostname == "m2" || m.Local != nil:
					case strings.Contains(m.AgentError, context.DeadlineExceeded.Error()):
						late++ // a request may time out on a busy machine
					default:
						a.Errorf("%s does not reach %s: %s", name, m.Hostname, m.AgentError)
					}
				}
			}
			select {
			case <-stop:
				return
			case <-time.After(time.Second):
			}
		}
	})
	return func() {
		once.Do(func() {
			close(stop)
			listener.Wait()
			a.Logf("listened to %d reports, %d answers were late", reports, late)
			if late*2 > reports {
				a.Errorf("of %d reports %d had no answer in time", reports, late)
			}
		})
	}
}
