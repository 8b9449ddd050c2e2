package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// repairCase is a directory that dockerd may leave behind, and the versions that fail to start on it.
type repairCase struct {
	name    string
	refuses func(engine string) bool
	damage  func(s *swarmgen.Swarm) swarmgen.Expect
	flags   []string // of the recovery
}

// These cases were observed on 20.10.24, 26.1.5 and 28.5.2. All three start after any other partial
// write.
func repairCases() []repairCase {
	all := func(string) bool { return true }
	return []repairCase{
		// "wal: max entry size limit exceeded", moby#46390
		{"torn-file", func(engine string) bool { return strings.HasPrefix(engine, "26.") }, tornFile, nil},
		// "state.commit 14 is out of range [44, 44]", moby#46825
		{"commit-before-raft-snapshot", all, commitBehind, nil},
		// "irreparable WAL error: walpb: crc mismatch"
		{"damaged", all, damaged, []string{"--accept-loss"}},
	}
}

// tornFile: the disk was full while the last entry was written.
func tornFile(s *swarmgen.Swarm) swarmgen.Expect {
	s.Secret("torn", bytes.Repeat([]byte(canary), 300))
	s.Torn(swarmgen.TearFile)
	return s.Expect()
}

// commitBehind: dockerd was killed after it received a raft snapshot from the leader.
func commitBehind(s *swarmgen.Swarm) swarmgen.Expect {
	s.Miss(func() { s.Secrets("missed", 30) })
	s.Receive(true)
	s.Kill()
	return s.Expect()
}

// damaged: a bit has flipped, and what was written from there on is lost.
func damaged(s *swarmgen.Swarm) swarmgen.Expect {
	s.Secrets("kept", 3)
	kept, end := s.StateAt(s.Index()), len(logOf(s))
	s.Secrets("lost", 3)
	s.Close()
	data := logOf(s)
	data[end+60] ^= 1
	if err := os.WriteFile(segmentOf(s), data, 0o600); err != nil {
		panic(err)
	}
	e := s.Expect()
	e.State = kept
	return e
}

func segmentOf(s *swarmgen.Swarm) string {
	return filepath.Join(s.WALDir(), "0000000000000000-0000000000000000.wal")
}

// logOf returns the written part of the segment.
func logOf(s *swarmgen.Swarm) []byte {
	data, err := os.ReadFile(segmentOf(s))
	if err != nil {
		panic(err)
	}
	return bytes.TrimRight(data, "\x00")
}

// TestLogRepair recovers a sole manager from logs on which dockerd fails to start.
func TestLogRepair(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, labtest.Engines(t), openOnly, func(t *testing.T, c swarmCase) { // the logs are generated, some with autolock
		f := newFixture(t, c.lab(1, 0))
		version := f.node("m1").EngineVersion
		for i, m := range repairCases() {
			for j, lock := range []string{"open", "autolock"} {
				if inMatrix() || (i+j)%2 == 1 {
					t.Run(m.name+"/"+lock, func(t *testing.T) { f.with(t).testLogRepair(m, version, j == 1) })
				}
			}
		}
	})
}

func (f *fixture) testLogRepair(c repairCase, version string, autolock bool) {
	e := f.plant(c, autolock)
	key := filepath.Join(f.TempDir(), "unlock.key")
	f.write(key, e.UnlockKey+"\n")
	limit := waitTimeout
	if c.refuses(version) {
		limit = failedStartTimeout
	}
	started := f.startsWithin(limit, e.UnlockKey)
	if started == c.refuses(version) {
		f.Errorf("dockerd started: %t", started)
	}
	if started {
		f.wantListed(e)
		return
	}
	flags := slices.Clone(c.flags)
	if autolock {
		flags = append(flags, "--unlock-key-file", key)
	}
	if c.name == "damaged" {
		f.wantExit(5, "the entries after the damage are lost", "m1", append([]string{"recover", "plan"}, flags[1:]...)...)
	}
	p := f.plan("m1", flags)
	f.on("m1", append([]string{"recover", "run", "--confirm", p.Token}, flags...)...)
	f.wantListed(e)
	f.check(f.lab.Kill("m1"))
	if !f.startsWithin(waitTimeout, e.UnlockKey) {
		f.Error("dockerd does not start once more")
	}
}

// plant replaces m1's swarm directory with a generated directory.
func (f *fixture) plant(c repairCase, autolock bool) swarmgen.Expect {
	f.Helper()
	n := f.node("m1")
	f.check(f.lab.Kill("m1"))
	old, err := filepath.Glob(n.SwarmDir() + "*")
	f.check(err)
	for _, dir := range old {
		f.check(os.RemoveAll(dir))
	}
	f.check(os.RemoveAll(filepath.Join(n.Dir(), "swarmdr")))
	s := swarmgen.New(f, n.SwarmDir(), swarmgen.Options{Addr: n.Address.String() + ":2377", Autolock: autolock})
	s.Fill()
	return c.damage(s)
}

// failedStartTimeout is how long to wait for a dockerd that is expected not to start.
const failedStartTimeout = 10 * time.Second

// starts starts m1 and reports whether it becomes the leader within ten seconds.
func (f *fixture) starts(unlockKey string) bool {
	f.Helper()
	return f.startsWithin(failedStartTimeout, unlockKey)
}

func (f *fixture) startsWithin(limit time.Duration, unlockKey string) bool {
	f.Helper()
	if err := f.lab.Start(f.Context(), "m1"); err != nil {
		f.Logf("start: %v", err)
		return false
	}
	c := f.client("m1")
	defer c.Close()
	if unlockKey != "" {
		if _, err := c.SwarmUnlock(f.Context(), client.SwarmUnlockOptions{Key: unlockKey}); err != nil {
			f.Logf("unlock: %v", err)
			return false
		}
	}
	for begin := time.Now(); time.Since(begin) < limit; time.Sleep(100 * time.Millisecond) {
		if _, err := c.SecretList(f.Context(), client.SecretListOptions{}); err == nil {
			return true
		}
	}
	r, err := c.Info(f.Context(), client.InfoOptions{})
	f.Logf("the swarm is %s: %s, %v", r.Info.Swarm.LocalNodeState, r.Info.Swarm.Error, err)
	return false
}

// wantListed checks that dockerd has the original secrets, services and unlock key.
func (f *fixture) wantListed(e swarmgen.Expect) {
	f.Helper()
	c := f.client("m1")
	defer c.Close()
	secrets, err := c.SecretList(f.Context(), client.SecretListOptions{})
	f.check(err)
	services, err := c.ServiceList(f.Context(), client.ServiceListOptions{})
	f.check(err)
	var got, want []string
	for _, s := range secrets.Items {
		got = append(got, s.Spec.Name)
	}
	for _, s := range e.State.Secrets {
		want = append(want, s.Spec.Annotations.Name)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || len(want) < 2 {
		f.Errorf("secrets %v, want %v", got, want)
	}
	if len(services.Items) != len(e.State.Services) || len(services.Items) == 0 {
		f.Errorf("%d services, want %d", len(services.Items), len(e.State.Services))
	}
	if key, err := c.SwarmGetUnlockKey(f.Context()); err != nil || strings.TrimSpace(key.Key) != e.UnlockKey {
		f.Errorf("the unlock key is another one: %v", err)
	}
}
