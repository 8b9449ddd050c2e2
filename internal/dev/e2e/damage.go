package e2e

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// RepairCase is a directory that dockerd may leave behind, and the versions that fail to start on it.
type RepairCase struct {
	Name    string
	Refuses func(engine string) bool
	Damage  func(s *swarmgen.Swarm) swarmgen.Expect
	Flags   []string // of the recovery
}

// TornFile: the disk was full while the last entry was written.
func TornFile(s *swarmgen.Swarm) swarmgen.Expect {
	s.Secret("torn", bytes.Repeat([]byte(Canary), 300))
	s.Torn(swarmgen.TearFile)
	return s.Expect()
}

// CommitBehind: dockerd was killed after it received a raft snapshot from the leader.
func CommitBehind(s *swarmgen.Swarm) swarmgen.Expect {
	s.Miss(func() { s.Secrets("missed", 30) })
	s.Receive(true)
	s.Kill()
	return s.Expect()
}

// Damaged: a bit has flipped, and what was written from there on is lost.
func Damaged(s *swarmgen.Swarm) swarmgen.Expect {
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

// Plant replaces m1's swarm directory with a generated directory.
func (f *Fixture) Plant(c RepairCase, autolock bool) swarmgen.Expect {
	f.Helper()
	n := f.Node("m1")
	f.Check(f.Lab.Kill("m1"))
	old, err := filepath.Glob(n.SwarmDir() + "*")
	f.Check(err)
	for _, dir := range old {
		f.Check(os.RemoveAll(dir))
	}
	f.Check(os.RemoveAll(filepath.Join(n.Dir(), "swarmdr")))
	s := swarmgen.New(f, n.SwarmDir(), swarmgen.Options{Addr: n.Address.String() + ":2377", Autolock: autolock})
	s.Fill()
	return c.Damage(s)
}

// FailedStartTimeout is how long to wait for a dockerd that is expected not to start.
const FailedStartTimeout = 10 * time.Second

// Starts starts m1 and reports whether it becomes the leader within ten seconds.
func (f *Fixture) Starts(unlockKey string) bool {
	f.Helper()
	return f.StartsWithin(FailedStartTimeout, unlockKey)
}

// StartsWithin is like Starts, but with the given timeout. An empty key skips the unlock.
func (f *Fixture) StartsWithin(limit time.Duration, unlockKey string) bool {
	f.Helper()
	if err := f.Lab.Start(f.Context(), "m1"); err != nil {
		f.Logf("start: %v", err)
		return false
	}
	c := f.Client("m1")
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

// WantListed checks that dockerd has the original secrets, services and unlock key.
func (f *Fixture) WantListed(e swarmgen.Expect) {
	f.Helper()
	c := f.Client("m1")
	defer c.Close()
	secrets, err := c.SecretList(f.Context(), client.SecretListOptions{})
	f.Check(err)
	services, err := c.ServiceList(f.Context(), client.ServiceListOptions{})
	f.Check(err)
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

// RevivePanicked restarts any dockerd that panics, as systemd would, until stop is called. 20.10.24
// may panic when a host joins right after it left, once in a few hundred joins on a loaded machine.
func (f *Fixture) RevivePanicked() (stop func()) {
	done := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Second):
			}
			for _, n := range f.Lab.Nodes() {
				if n.PID() == 0 && panicked(n) {
					f.Logf("dockerd of %s has panicked, and is started again: %v", n.Name, f.Lab.Start(f.Context(), n.Name))
				}
			}
		}
	})
	return func() {
		close(done)
		watching.Wait()
	}
}

func panicked(n *lab.Node) bool {
	log, err := os.ReadFile(n.LogFile())
	return err == nil && bytes.Contains(log[max(0, len(log)-4096):], []byte("libnetwork.(*controller).clusterAgentInit"))
}

// CorruptWAL flips bytes in the middle of the log and starts dockerd, which rejects the log.
func (f *Fixture) CorruptWAL(broken, _ string) {
	f.Helper()
	f.Kill(broken)
	f.Flip(f.WalFile(broken), 3000, 64)
	f.Start(broken)
}

// WalFile returns the path of the node's oldest WAL segment.
func (f *Fixture) WalFile(node string) string {
	f.Helper()
	files, err := filepath.Glob(filepath.Join(f.Node(node).SwarmDir(), "raft/wal-v3-encrypted/*.wal"))
	if err != nil || len(files) == 0 {
		f.Fatalf("log of %s: %v, %v", node, files, err)
	}
	return files[0]
}

// Flip inverts n bytes of a file, starting at offset.
func (f *Fixture) Flip(path string, offset int64, n int) {
	f.Helper()
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	f.Check(err)
	defer file.Close()
	data := make([]byte, n)
	_, err = file.ReadAt(data, offset)
	f.Check(err)
	for i := range data {
		data[i] ^= 0xff
	}
	_, err = file.WriteAt(data, offset)
	f.Check(err)
}

// OntoTmpfs moves a manager's data to a file system of that size.
func (f *Fixture) OntoTmpfs(node, size string) {
	f.Helper()
	f.Stop(node)
	root, keep := f.Node(node).DataRoot(), f.TempDir()
	f.Check(os.CopyFS(keep, onlySwarm{os.DirFS(root)}))
	f.Check(unix.Mount("tmpfs", root, "tmpfs", 0, "size="+size))
	f.Check(os.CopyFS(root, os.DirFS(keep)))
	f.Start(node)
	f.Unlock(node)
}

// onlySwarm leaves out what a manager without tasks does not need.
type onlySwarm struct{ fs.FS }

func (o onlySwarm) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(o.FS, name)
	if name == "." {
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "swarm" })
	}
	return entries, err
}

// Fill writes zeros to a new file until a write fails, normally because the file system is full.
func (f *Fixture) Fill(path string) {
	f.Helper()
	file, err := os.Create(path)
	f.Check(err)
	defer file.Close()
	for {
		if _, err := file.Write(make([]byte, 1<<16)); err != nil {
			return
		}
	}
}

// Churn writes some megabytes to the log that leave nothing behind.
func (f *Fixture) Churn(leader string) {
	f.Helper()
	c, ctx := f.Client(leader), f.Context()
	for range 8 {
		r, err := c.SecretCreate(ctx, client.SecretCreateOptions{
			Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: "big"}, Data: make([]byte, 490_000)},
		})
		f.Check(err)
		_, err = c.SecretRemove(ctx, r.ID, client.SecretRemoveOptions{})
		f.Check(err)
	}
}
