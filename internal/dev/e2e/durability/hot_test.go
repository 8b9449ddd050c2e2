package durability_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	hotSample      = 40 * time.Second // minimum duration of the captures
	sampleCaptures = 6                // at least, however slow the machine is
	soakCaptures   = 501              // total for all Docker Engine versions in make soak
)

// TestHot copies managers of a swarm under load, while raft snapshots are taken, the log is compacted,
// and the KEK and DEK are rotated. Each copy, even of a follower, must pass verification and contain
// every write that was acknowledged before it began.
func TestHot(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := e2e.InstalledFirst(t)
	if tier.Now() < tier.Soak {
		testHot(t, engines[0], sampleCaptures)
		return
	}
	for _, dockerd := range engines {
		t.Run(e2e.EngineName(dockerd), func(t *testing.T) { testHot(t, dockerd, soakCaptures/len(engines)) })
	}
}

// hotRun is a swarm under load, with the statistics of its captures.
type hotRun struct {
	*e2e.Fixture
	store    snapshot.Store
	identity *snapshot.Identities
	ledger   *ledger
	keys     *rotator
	seen     hotSeen
}

// testHot takes at least that many captures, alternating between the leader and a follower.
func testHot(t *testing.T, dockerd string, captures int) {
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 3, Autolock: true, Dockerd: dockerd})
	h := &hotRun{Fixture: f, store: file.New(f.StoreDir()), identity: identities(f), ledger: newLedger()}
	f.SetRaft("m1", hotRaft)
	h.keys = rotateKeys(f, "m1")
	stop := load(f, h.ledger)
	for begin := time.Now(); time.Since(begin) < hotSample || h.seen.captures < captures; {
		leader := f.Leader()
		if turn := h.seen.captures; turn%2 == 0 {
			h.capture(leader)
		} else {
			h.capture(f.Others(leader)[turn/2%2])
		}
		if t.Failed() {
			break
		}
	}
	stop()
	h.keys.stop()
	h.seen.report(t, h)
	for _, name := range []string{"m1", "m2", "m3"} {
		f.WantNothingLeft(name)
	}
}

// capture takes a hot copy of a manager, verifies it, and compares it with the acknowledged writes.
func (h *hotRun) capture(node string) {
	h.Helper()
	leads, dir := h.Leader() == node, h.Node(node).SwarmDir()
	before := h.ledger.now()
	was, begin := glanceAt(h.T, dir), time.Now()
	out, stderr, code := h.Try(node, h.BackupArgs("-v", "--mode", "hot", "--unlock-key-command", h.keys.command())...)
	took := time.Since(begin)
	after := h.ledger.now()
	h.seen.add(was, glanceAt(h.T, dir), stderr, took)
	if code != 0 {
		h.Errorf("capture %d, of %s: exit %d after %v\n%s%s", h.seen.captures, node, code, took, out, stderr)
		return
	}
	var m e2e.Manifest
	h.Decode(out, &m)
	p := h.prove(node, snapshot.Name(m.Name))
	h.seen.proved(p)
	if leads = leads && h.Leader() == node; leads {
		h.seen.leader++
	}
	warned := strings.Contains(stderr, "may be missing the latest acknowledged writes")
	if m.Unmarked != warned {
		h.Errorf("capture %d, of %s: the manifest says unmarked: %v, stderr %q", h.seen.captures, node, m.Unmarked, stderr)
	}
	if warned {
		h.seen.unmarked++
		return
	}
	for _, lost := range missing(before, after, inState(p.State)) {
		h.Errorf("capture %d, of %s, leader: %v, %s: %s", h.seen.captures, node, leads, p.State, lost)
	}
}

// prove decrypts the stored snapshot with the unlock key that its manifest names, verifies it against
// the manifest, and removes it.
func (h *hotRun) prove(node string, name snapshot.Name) *snapshot.VerifiedDir {
	h.Helper()
	m, _, err := snapshot.Load(h.Context(), h.store, name, []string{h.Verifier(node)})
	h.Check(err)
	h.Check(snapshot.Check(h.Context(), h.store, m))
	opened, err := snapshot.Fetch(h.Context(), h.store, m, h.identity, h.Dir)
	h.Check(err)
	key := h.keys.find(h.T, m.Contents.KeyFingerprint)
	h.Check(snapshot.VerifyContents(opened, m, key))
	p, err := snapshot.VerifyDir(opened, key)
	h.Check(err)
	h.Check(opened.Close())
	h.Check(h.store.Delete(h.Context(), name.Manifest()))
	h.Check(h.store.Delete(h.Context(), name.Archive()))
	return p
}

func identities(f *e2e.Fixture) *snapshot.Identities {
	f.Helper()
	file, err := os.Open(f.Identity())
	f.Check(err)
	defer file.Close()
	ids, err := snapshot.OpenIdentities(file, nil)
	f.Check(err)
	return ids
}
