package inventory

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func TestCompare(t *testing.T) {
	before := volumes.Measurement{Files: 100, Size: 1e6, FileSystem: "disk", Created: day}
	backup := func(m volumes.Measurement) *volumes.Backup {
		return &volumes.Backup{NodeID: "n1", Method: workload.Live, Contents: volumes.Contents{Bytes: m.Size, Parts: []volumes.Part{{Data: pg, Snapshot: "id", Measurement: m}}}}
	}
	for name, c := range map[string]struct {
		change func(old, now *volumes.Measurement)
		want   string
	}{
		"the same":             {func(_, _ *volumes.Measurement) {}, ""},
		"half":                 {func(_, now *volumes.Measurement) { now.Files, now.Size = 50, 5e5 }, ""},
		"fewer bytes":          {func(_, now *volumes.Measurement) { now.Size = 4e5 }, "from 1.0 MB to 400 kB"},
		"fewer files":          {func(_, now *volumes.Measurement) { now.Files = 49 }, "from 100 files to 49"},
		"small data":           {func(old, now *volumes.Measurement) { old.Files, old.Size, now.Files, now.Size = 9, 4000, 1, 1 }, ""},
		"small data vanishes":  {func(old, now *volumes.Measurement) { old.Files, old.Size, now.Files, now.Size = 1, 5, 1, 0 }, "from 5 B to 0 B"},
		"unmounted disk":       {func(_, now *volumes.Measurement) { now.FileSystem = "root" }, "another file system"},
		"new volume":           {func(_, now *volumes.Measurement) { now.Created = day.Add(time.Hour) }, "created again"},
		"restored":             {func(_, now *volumes.Measurement) { now.FileSystem, now.Size, now.Restore = "new", 1e4, "id@small" }, ""},
		"restored and emptied": {func(_, now *volumes.Measurement) { now.Size, now.Restore = 0, "id@small" }, "from 10.0 kB to 0 B"},
		"restored long ago":    {func(old, now *volumes.Measurement) { old.Restore, now.Restore, now.Size = "id@small", "id@small", 1e4 }, "from 1.0 MB"},
		"an earlier version":   {func(old, now *volumes.Measurement) { *old, now.Size = volumes.Measurement{Size: old.Size}, 10 }, "the data has shrunk"},
	} {
		old, now := before, before
		c.change(&old, &now)
		good, b := backup(old), backup(now)
		new(Service).Compare(&Item{Backup: good, Good: good}, b, func(name string) *volumes.Backup {
			return map[string]*volumes.Backup{"small": backup(volumes.Measurement{Files: 100, Size: 1e4, FileSystem: "disk"})}[name]
		})
		if got := strings.Join(b.Suspect, "; "); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRedisShrinksItsLog(t *testing.T) {
	backup := func(size int64) *volumes.Backup {
		part := volumes.Part{Data: pg, Snapshot: "id", Database: volumes.Redis, Measurement: volumes.Measurement{Files: 3, Size: size, FileSystem: "disk"}}
		return &volumes.Backup{NodeID: "n1", Method: workload.Pause, Contents: volumes.Contents{Bytes: size, Parts: []volumes.Part{part}}}
	}
	for size, isSuspect := range map[int64]bool{1500: false, 177: true} {
		good, b := backup(64e6), backup(size)
		new(Service).Compare(&Item{Backup: good, Good: good}, b, nil)
		if len(b.Suspect) > 0 != isSuspect {
			t.Errorf("%d bytes: %v", size, b.Suspect)
		}
	}
}

func TestRestoredLiveCopyMayLackChangedFiles(t *testing.T) {
	good := &volumes.Backup{Contents: volumes.Contents{Parts: []volumes.Part{{Measurement: volumes.Measurement{FileSystem: "a", Files: 106, Changed: 101}}}}}
	for restore, isSuspect := range map[string]bool{"": true, "id@name": false} {
		b := &volumes.Backup{Contents: volumes.Contents{Parts: []volumes.Part{{Measurement: volumes.Measurement{FileSystem: "a", Files: 9, Restore: restore}}}}}
		new(Service).Compare(&Item{Backup: good, Good: good}, b, func(string) *volumes.Backup { return good })
		if (len(b.Suspect) > 0) != isSuspect {
			t.Errorf("after the restore %q, the backup has the reasons %q", restore, b.Suspect)
		}
	}
}

func TestServerInitializedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(f *fixture, old, now *volumes.Part)
		isSuspect bool
	}{
		"wiped":           {func(_ *fixture, _, _ *volumes.Part) {}, true},
		"restarted":       {func(_ *fixture, old, now *volumes.Part) { now.Servers = old.Servers }, false},
		"a second server": {func(_ *fixture, _, now *volumes.Part) { now.Servers = []string{"new", "old"} }, false},
		"old one deleted": {func(_ *fixture, old, _ *volumes.Part) { old.Servers = []string{"new", "old"} }, false},
		"one of two wiped": {func(_ *fixture, old, now *volumes.Part) {
			old.Servers, now.Servers = []string{"a", "b"}, []string{"a", "c"}
		}, true},
		"restored":         {func(_ *fixture, _, now *volumes.Part) { now.Restore = "id@name" }, false},
		"recovered":        {func(f *fixture, _, _ *volumes.Part) { f.Policy.Runs.NoteRestored("db", "n1", hour(2)) }, false},
		"restored earlier": {func(f *fixture, _, _ *volumes.Part) { f.Policy.Runs.NoteRestored("db", "n1", hour(0)) }, true},
		"an earlier node":  {func(_ *fixture, _, now *volumes.Part) { now.Servers = nil }, false},
		"upgraded":         {func(_ *fixture, old, now *volumes.Part) { old.Servers, now.DatabaseCreated = nil, day }, false},
		"upgraded, wiped":  {func(_ *fixture, old, _ *volumes.Part) { old.Servers = nil }, true},
	} {
		f := newFixture()
		next := newFixture().backUp(f.Nodes[0], 3)
		f.backup.Parts[0].Measurement = volumes.Measurement{Files: 1000, Size: 60e6, FileSystem: "disk", Servers: []string{"old"}, DatabaseCreated: day}
		next.Parts[0].Measurement = volumes.Measurement{Files: 990, Size: 40e6, FileSystem: "disk", Servers: []string{"new"}, DatabaseCreated: hour(2)}
		c.change(f, &f.backup.Parts[0], &next.Parts[0])
		s := f.inventory().Service("db")
		s.Compare(s.Items[0], next, func(string) *volumes.Backup { return nil })
		if (len(next.Suspect) > 0) != c.isSuspect {
			t.Errorf("%s: got the doubts %q", name, next.Suspect)
		}
	}
}
