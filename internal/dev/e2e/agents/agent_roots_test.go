package agents_test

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
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAgentRoots: agents reach each other during and after a CA rotation, even on nodes whose
// certificate files are out of date.
func TestAgentRoots(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, testAgentRoots)
}

func testAgentRoots(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 2))
	a := f.Agents()
	a.Configure(e2e.OnDemand)
	a.StartAgent("m1", "m2", "m3")
	for _, name := range a.Managers() {
		hears(a, name, a.Managers()...)
	}
	old := rootFile(f, "m1")
	ended := watchForRefusals(a)
	defer ended()
	f.HangRotation("m1")
	hearEachOther(a, "m3")
	leaf := withoutChain(f, "m2") // only the new CA verifies it
	restartAgent(a, "m2")
	hearEachOther(a, "m2")
	// The agents reach each other, but m2's backup rejects the edited files.
	if _, stderr, _ := a.Try("m3", "backup", "--all", "--mode", "hot"); !strings.Contains(stderr, "stopped at m2: verify the copy") {
		t.Errorf("backup --all while the CA is rotated:\n%s", stderr)
	}
	hearEachOther(a, "m3")
	f.Start("w2")
	f.WaitFor("the rotation ends", func() bool { return !f.Rotating("m1") })
	f.WaitFor("m1 trusts the new CA", func() bool { return !bytes.Equal(rootFile(f, "m1"), old) })
	hearEachOther(a, "m3")
	ended()

	// m1 has missed the end of the rotation.
	f.Check(os.WriteFile(rootPath(f, "m1"), old, 0o644))
	f.Check(os.WriteFile(certPath(f, "m2"), leaf, 0o644))
	restartAgent(a, "m1", "m2")
	hears(a, "m1", "m2")
	a.On("m1", "backup", "--all", "--mode", "hot")
	a.Kill("m2", "m3")
	restartAgent(a, "m1")
	hears(a, "m1", "m2")
}

func rootPath(f *e2e.Fixture, name string) string {
	return filepath.Join(f.Node(name).SwarmDir(), "certificates/swarm-root-ca.crt")
}

func certPath(f *e2e.Fixture, name string) string {
	return filepath.Join(f.Node(name).SwarmDir(), "certificates/swarm-node.crt")
}

func rootFile(f *e2e.Fixture, name string) []byte {
	f.Helper()
	file, err := os.ReadFile(rootPath(f, name))
	f.Check(err)
	return file
}

// withoutChain removes the intermediate certificates from the node's certificate file.
func withoutChain(f *e2e.Fixture, name string) []byte {
	f.Helper()
	leaf, _, found := bytes.Cut(f.CertFile(name), []byte("-----END CERTIFICATE-----"))
	if !found {
		f.Fatal("no certificate")
	}
	leaf = append(leaf, "-----END CERTIFICATE-----\n"...)
	f.Check(os.WriteFile(certPath(f, name), leaf, 0o644))
	return leaf
}

func restartAgent(a *e2e.Agents, names ...string) {
	a.Helper()
	for _, name := range names {
		a.EndAgent(name, syscall.SIGTERM)
	}
	a.StartAgent(names...)
}

// hears waits until an agent has new reports from the others.
func hears(a *e2e.Agents, name string, others ...string) {
	a.Helper()
	hearsSince(a, time.Now(), name, others...)
}

func hearsSince(a *e2e.Agents, from time.Time, name string, others ...string) {
	a.Helper()
	a.ReportOf(name, "the words of the others", func(r health.Report) bool {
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
func hearEachOther(a *e2e.Agents, other string) {
	a.Helper()
	from := time.Now()
	hearsSince(a, from, "m1", other)
	hearsSince(a, from, other, "m1")
}

// watchForRefusals fails the test if m1 and m3 refuse each other before end is called. A
// timeout is no refusal, and no proof of contact either: the test calls hearEachOther in
// each phase of the rotation.
func watchForRefusals(a *e2e.Agents) (end func()) {
	stop, reports, late := make(chan bool), 0, 0
	var once sync.Once
	var listener sync.WaitGroup
	listener.Go(func() {
		for {
			for _, name := range []string{"m1", "m3"} {
				r, err := a.TryReport(name)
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
