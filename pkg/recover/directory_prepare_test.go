package recover

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// preparation returns a run for a recorded survivor, and the path of its new directory.
func preparation(t *testing.T, s *fixture.Swarm, o PlanOptions) (r *run, dst string) {
	t.Helper()
	verified, err := snapshot.VerifyDir(os.DirFS(s.Dir), s.Key)
	require.NoError(t, err)
	p, err := NewPlan(&Evidence{Dir: s.Dir, Contents: verified.Contents}, o)
	require.NoError(t, err)
	return newRun(RunOptions{Gather: GatherOptions{Key: s.Key}}, &Journal{Plan: *p}), filepath.Join(t.TempDir(), "new")
}

// prepared writes the new directory and checks that the old one is unchanged.
func prepared(t *testing.T, s *fixture.Swarm, o PlanOptions) string {
	t.Helper()
	before := fingerprint(t, s.Dir)
	r, dst := preparation(t, s, o)
	require.NoError(t, r.dir.prepareDir(s.Dir, dst))
	if fingerprint(t, s.Dir) != before {
		t.Error("the old directory was changed")
	}
	return dst
}

func fingerprint(t *testing.T, root string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		data := []byte{}
		if info.Mode().IsRegular() {
			data, err = os.ReadFile(path)
		}
		fmt.Fprintf(&b, "%s %v %v %x\n", path, info.Mode(), info.ModTime().UnixNano(), sha256.Sum256(data))
		return err
	})
	require.NoError(t, err)
	return b.String()
}

func verify(t *testing.T, dir string, key unlock.Key) snapshot.Contents {
	t.Helper()
	p, err := snapshot.VerifyDir(os.DirFS(dir), key)
	require.NoError(t, err)
	return p.Contents
}

func same(t *testing.T, name, a, b string) bool {
	t.Helper()
	one, err := os.ReadFile(filepath.Join(a, name))
	other, otherErr := os.ReadFile(filepath.Join(b, name))
	require.NoError(t, errors.Join(err, otherErr))
	return bytes.Equal(one, other)
}

func exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}

func TestPrepareForce(t *testing.T) {
	for _, name := range fixture.Managers(t) {
		t.Run(name, func(t *testing.T) {
			s := fixture.Copy(t, name)
			want := verify(t, s.Dir, s.Key)
			dst := prepared(t, s, PlanOptions{Method: ForceNewCluster})
			got := verify(t, dst, unlock.Key{}) // without the key: dockerd has none
			if got.Autolock || got.Commit != got.Index || got.Index != want.Index+1 || got.Objects["secret"] != want.Objects["secret"] {
				t.Errorf("%+v", got)
			}
			if timeline, ok := verifiedDirOf(t, dst, unlock.Key{}).LastRecovery(); !ok || timeline.ForkIndex != want.Index || timeline.Cause != string(QuorumLost) {
				t.Errorf("the added entry begins the timeline %+v", timeline)
			}
			for _, name := range []string{nodedir.SettingsFile, "state.json"} {
				if exists(dst, name) {
					t.Errorf("%s makes dockerd dial its old peers", name)
				}
			}
			if !exists(dst, "worker/tasks.db") {
				t.Error("the tasks of this node are lost")
			}
			if info, err := os.Stat(filepath.Join(dst, nodecert.KeyFile)); err != nil || want.Autolock && info.Mode().Perm() != 0o600 {
				t.Errorf("mode of the unencrypted key: %v, %v", info.Mode(), err)
			}
			if !want.Autolock && !same(t, nodecert.KeyFile, dst, s.Dir) {
				t.Error("a key that was not locked was rewritten")
			}
		})
	}
}

func TestPrepareForceDiscardingTheTail(t *testing.T) {
	s := fixture.Copy(t, fixture.Autolock)
	want := verify(t, s.Dir, s.Key)
	got := verify(t, prepared(t, s, PlanOptions{Method: ForceNewCluster, DiscardTail: true}), unlock.Key{})
	if got.Commit != want.Commit+1 || got.Commit != got.Index || got.Objects["secret"] != want.Objects["secret"]-1 {
		t.Errorf("the timeline's first entry has not replaced the tail: %+v", got)
	}
}

func TestPrepareRebuild(t *testing.T) {
	for _, name := range fixture.Managers(t) {
		t.Run(name, func(t *testing.T) {
			s := fixture.Copy(t, name)
			want := verify(t, s.Dir, s.Key)
			dst := prepared(t, s, PlanOptions{Advertise: "10.98.0.3"})
			got := verify(t, dst, s.Key)
			if got.Voters != 1 || got.Address != "10.98.0.3:2377" || got.NodeID != want.NodeID || got.RaftID != want.RaftID {
				t.Errorf("%+v", got)
			}
			if got.Autolock != want.Autolock || got.Commit != got.Index || fmt.Sprint(got.Objects) != fmt.Sprint(want.Objects) {
				t.Errorf("got %+v, want %+v", got, want)
			}
			if !same(t, nodecert.KeyFile, dst, s.Dir) {
				t.Error("the node key was rewritten")
			}
			if exists(dst, "state.json") || !exists(dst, nodedir.SettingsFile) || !exists(dst, "worker/tasks.db") {
				t.Error("the wrong files are there")
			}
		})
	}
}

func TestPrepareRebuildDiscardingTheTail(t *testing.T) {
	s := fixture.Copy(t, fixture.Autolock)
	want := verify(t, s.Dir, s.Key)
	got := verify(t, prepared(t, s, PlanOptions{Method: Rebuild, DiscardTail: true}), s.Key)
	if got.Objects["secret"] != want.Objects["secret"]-1 || got.Address != want.Address {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// A torn record was never acknowledged, and some Docker versions do not start with it.
func TestPrepareOfATornLog(t *testing.T) {
	for _, o := range []PlanOptions{{Method: ForceNewCluster}, {Method: Rebuild}} {
		s := fixture.Copy(t, fixture.Autolock)
		require.NoError(t, cutLog(&fakeSwarm{swarm: s}))
		want := verify(t, s.Dir, s.Key)
		dst := prepared(t, s, o)
		p, err := snapshot.VerifyDir(os.DirFS(dst), s.Key)
		if err != nil || p.Log.Torn() != nil || p.Contents.Objects["secret"] != want.Objects["secret"] {
			t.Errorf("%s: %+v, %v", o.Method, p, err)
		}
	}
}

// A full disk or a power loss can leave files that are empty, truncated or full of zeros. dockerd does
// not start with them, so they count as missing.
func TestPrepareAfterAFullDisk(t *testing.T) {
	for _, name := range []string{nodedir.SettingsFile, "state.json", nodedir.TasksFile} {
		for what, corrupt := range map[string]func([]byte) []byte{
			"empty":    func([]byte) []byte { return nil },
			"half":     func(data []byte) []byte { return data[:len(data)/2] },
			"one page": func(data []byte) []byte { return data[:min(4096, len(data)-1)] },
			"zeros":    func(data []byte) []byte { return make([]byte, len(data)) },
		} {
			for _, method := range []Method{ForceNewCluster, Rebuild} {
				s := fixture.Copy(t, fixture.Autolock)
				path := filepath.Join(s.Dir, name)
				data, err := os.ReadFile(path)
				if err == nil {
					err = os.WriteFile(path, corrupt(data), 0o600)
				}
				require.NoError(t, err)
				dst := prepared(t, s, PlanOptions{Method: method})
				if name != nodedir.SettingsFile && exists(dst, name) {
					t.Errorf("%s, %s, %s: it is there", method, name, what)
				}
				if set, err := nodedir.ReadSettings(dst); err != nil || method == Rebuild && set.AdvertiseAddr == "" {
					t.Errorf("%s, %s, %s: settings %+v, %v", method, name, what, set, err)
				}
			}
		}
	}
}

func TestPrepareRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(r *run)
		want   error
	}{
		"another index": {func(r *run) { r.journal.Plan.Evidence.Contents.Index++ }, ErrEvidenceChanged},
		"another term":  {func(r *run) { r.journal.Plan.Evidence.Contents.Term++ }, ErrEvidenceChanged},
		"another node":  {func(r *run) { r.journal.Plan.Evidence.Contents.NodeID = "x" }, ErrEvidenceChanged},
		"no key":        {func(r *run) { r.o.Gather.Key = unlock.Key{} }, unlock.ErrLocked},
	} {
		t.Run(name, func(t *testing.T) {
			s := fixture.Copy(t, fixture.Autolock)
			r, dst := preparation(t, s, PlanOptions{})
			c.change(r)
			if err := r.dir.prepareDir(s.Dir, dst); !errors.Is(err, c.want) {
				t.Errorf("got %v", err)
			}
			if exists(dst, ".") {
				t.Error("something was written")
			}
		})
	}
	s := fixture.Copy(t, fixture.Autolock)
	r, dst := preparation(t, s, PlanOptions{})
	require.NoError(t, os.Mkdir(dst, 0o700))
	if err := r.dir.prepareDir(s.Dir, dst); !errors.Is(err, fs.ErrExist) {
		t.Errorf("into a directory that is there: %v", err)
	}
}
