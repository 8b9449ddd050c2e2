package logview

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// following is a follower of a swarm that the test writes.
type following struct {
	*follower
	t         *testing.T
	keyFile   string
	out, errs bytes.Buffer
}

// follow starts at the end of the swarm's log.
func follow(t *testing.T, swarm *swarmgen.Swarm) *following {
	t.Helper()
	return followDir(t, os.DirFS(swarm.Dir), swarm.UnlockKey())
}

func followDir(t *testing.T, dir fs.FS, unlockKey string) *following {
	t.Helper()
	f := &following{t: t, keyFile: filepath.Join(t.TempDir(), "unlock.key")}
	src := &swarmdir.Source{FS: dir, Live: true}
	if unlockKey != "" {
		f.setKey(unlockKey)
		src.Key = mustKey(t, unlockKey)
	}
	log, err := src.Log()
	require.NoError(t, err)
	read := func(context.Context) (unlock.Key, error) {
		text, err := os.ReadFile(f.keyFile)
		if err != nil {
			return unlock.Key{}, err
		}
		return unlock.ParseKey(string(text))
	}
	s := &terminal.Streams{Out: &f.out, Err: &f.errs}
	f.follower, err = newFollower(t.Context(), s, Following{src, log, read}, &Filter{}, Form{Format: "table"})
	require.NoError(t, err)
	return f
}

func mustKey(t *testing.T, text string) unlock.Key {
	t.Helper()
	key, err := unlock.ParseKey(text)
	require.NoError(t, err)
	return key
}

func (f *following) setKey(text string) { f.write(f.keyFile, text) }

func (f *following) write(path, text string) {
	f.t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// wantNew reads once and expects exactly these descriptions, one per entry.
func (f *following) wantNew(notes string, words ...string) {
	f.t.Helper()
	f.errs.Reset()
	if err := f.read(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	if got := f.shown(); !equal(got, words) {
		f.t.Errorf("shown %q, want %q", got, words)
	}
	if got := f.errs.String(); !regexp.MustCompile("^" + notes + "$").MatchString(strings.TrimSpace(got)) {
		f.t.Errorf("on stderr %q, want %q", got, notes)
	}
}

func equal(a, b []string) bool { return strings.Join(a, "\n") == strings.Join(b, "\n") }

// shown consumes the output, and returns only the tail marker and the description of each row.
func (f *following) shown() []string {
	f.t.Helper()
	if err := f.follower.out.Flush(); err != nil {
		f.t.Fatal(err)
	}
	var words []string
	columns := regexp.MustCompile(`^\d+(\*?) +\d+ +(?:-|\S+ \S+ \S+) +(.*)$`)
	for line := range strings.Lines(f.out.String()) {
		if m := columns.FindStringSubmatch(strings.TrimSuffix(line, "\n")); m != nil {
			words = append(words, m[1]+m[2])
		}
	}
	f.out.Reset()
	return words
}

func newSwarm(t *testing.T, o swarmgen.Options) *swarmgen.Swarm {
	t.Helper()
	swarm := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), o)
	t.Cleanup(swarm.Close)
	return swarm
}

func TestFollowShowsWhatIsNew(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{SegmentBytes: 8 << 10})
	f := follow(t, swarm)
	f.wantNew("")
	id := swarm.Secret("one", nil)
	f.wantNew("", "*secret one: created")
	f.wantNew("")
	swarm.RemoveSecret(id)
	swarm.Secret("two", nil)
	f.wantNew("", "secret one: removed", "*secret two: created")
	swarm.Secrets("segments", 100) // fills several segments
	require.NoError(t, f.read(t.Context()))
	if got := f.shown(); len(got) != 100 {
		t.Errorf("%d entries shown, want 100", len(got))
	}
	swarm.Snapshot(0)
	swarm.Secret("behind", nil)
	f.wantNew("", "*secret behind: created")
}

// A new leader replaces entries that were already shown.
func TestFollowShowsReplacedEntries(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{})
	f := follow(t, swarm)
	swarm.Secret("kept", nil)
	from := swarm.Index() + 1
	swarm.Uncommitted(func() { swarm.Secrets("lost", 3) })
	f.wantNew("", "secret kept: created", "*secret lost-00: created", "*secret lost-01: created", "*secret lost-02: created")
	swarm.Overwrite(from + 1)
	f.wantNew(`entries \d+ to \d+ were replaced or dropped by a new leader, term 3`, "*a leader begins term 3")
	swarm.Secret("lost-01", nil)
	f.wantNew("", "*secret lost-01: created")
}

// A manager that was unreachable gets a raft snapshot instead of entries.
func TestFollowPassesOverASnapshotOfTheLeader(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{})
	f := follow(t, swarm)
	swarm.Miss(func() { swarm.Secrets("missed", 5) })
	swarm.Receive(false)
	f.wantNew(`entries \d+ to \d+ were not seen: a raft snapshot of the leader replaced them`)
	swarm.Secret("seen", nil)
	f.wantNew("", "*secret seen: created")
}

// A partly written record is shown once it is complete.
func TestFollowHalfWrittenRecord(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{})
	copied := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, os.CopyFS(copied, os.DirFS(swarm.Dir)))
	f := followDir(t, os.DirFS(copied), "")
	swarm.Secret("one", bytes.Repeat([]byte("x"), 3000))
	wal, err := filepath.Glob(filepath.Join(swarm.WALDir(), "*.wal"))
	if err != nil || len(wal) != 1 {
		t.Fatal(wal, err)
	}
	whole, err := os.ReadFile(wal[0])
	require.NoError(t, err)
	half := bytes.Clone(whole)
	clear(half[len(bytes.TrimRight(whole, "\x00"))-2000:])
	path := filepath.Join(copied, strings.TrimPrefix(wal[0], swarm.Dir))
	f.write(path, string(half))
	f.wantNew("")
	f.write(path, string(whole))
	f.wantNew("", "*secret one: created")
}

// Enabling autolock encrypts the node key and changes the DEK. A rotation of the unlock key changes
// neither the DEK nor the output.
func TestFollowRotation(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{Autolock: true})
	f := follow(t, swarm)
	old := swarm.UnlockKey()
	swarm.RotateKEK()
	swarm.Secret("one", nil)
	f.wantNew("continuing with the previous keys: .*", "cluster default: unlock key rotated", "*secret one: created")
	f.setKey(swarm.UnlockKey())
	f.keyRead = time.Time{}
	swarm.Secret("two", nil)
	f.wantNew("", "*secret two: created")
	if f.keyErr != nil {
		t.Errorf("the new unlock key was not taken: %v", f.keyErr)
	}

	swarm.Unlock()
	swarm.Rotate()
	swarm.Secret("three", nil)
	f.setKey(old)
	f.keyRead = time.Time{}
	err := f.read(t.Context())
	if !errors.Is(err, unlock.ErrWrongKey) || transient(err) {
		t.Errorf("without the unlock key: %v", err)
	}
	f.setKey(swarm.UnlockKey())
	f.keyRead = time.Time{}
	require.NoError(t, f.read(t.Context()))
	if got := strings.Join(f.shown(), "\n"); !strings.HasSuffix(got, "*secret three: created") {
		t.Errorf("shown %s", got)
	}
}

// lockedBuffer is written by one goroutine and read by another.
type lockedBuffer struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.all.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.all.String()
}

func TestFollowUntilInterrupted(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{})
	f := follow(t, swarm)
	var out lockedBuffer
	f.follower.out.Reset(&out)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- f.run(ctx) }()
	for _, name := range []string{"one", "two", "three"} {
		swarm.Secret(name, nil)
		within(t, time.Minute, name+" is shown", func() bool { return strings.Contains(out.String(), "secret "+name+": created") })
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("returned %v", err)
	}
}

func within(t *testing.T, timeout time.Duration, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(timeout); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", timeout, what)
		}
	}
}

// A node that leaves the swarm loses its log.
func TestFollowEndsWithTheDirectory(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{})
	swarm.Close()
	f := follow(t, swarm)
	require.NoError(t, os.RemoveAll(swarm.Dir))
	if err := f.run(t.Context()); !errors.Is(err, raftlog.ErrNotSwarmDir) {
		t.Errorf("returned %v", err)
	}
}

// No write may be missed, even if the modification time stays the same.
func TestWatch(t *testing.T) {
	swarm := newSwarm(t, swarmgen.Options{})
	w := watch{fsys: os.DirFS(swarm.Dir)}
	if !w.changed() {
		t.Error("nothing to read at first")
	}
	time.Sleep(2 * mtimeResolution)
	w.changed()
	if w.changed() {
		t.Error("changed though nothing was written")
	}
	for n, quick := 0, false; !quick; n++ {
		begin := time.Now()
		swarm.Secret(fmt.Sprint("secret-", n), nil)
		first, again := w.changed(), w.changed()
		quick = time.Since(begin) < mtimeResolution/2 // otherwise the value of again is inconclusive
		if !first || quick && !again {
			t.Error("not read again within the grain of time stamps")
		}
	}
	time.Sleep(2 * mtimeResolution)
	w.changed()
	if w.changed() {
		t.Error("changed though nothing was written")
	}
	w.forget()
	if !w.changed() {
		t.Error("not read again after a failure")
	}
}
