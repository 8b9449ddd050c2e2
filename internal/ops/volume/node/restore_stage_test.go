package node_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
)

func TestRefusedLinkInBackupChangesNothing(t *testing.T) {
	r := newRig(t, 1)
	outside := t.TempDir()
	want := files{"db/rows": "1", datadir.StagingName + "/file": "2"}
	r.write(outside, want)
	require.NoError(t, os.Symlink(outside, r.start("app", files{"rows": "3"})+"/link"))
	c := r.must(backupOf(workload.Live, volume("app"))).Copies[0]
	c.Parts[0].Data = volume("restored")
	c.Parts[0].Path += "/link"
	c.Parts[0].Dumped = "db"
	r.fails("in the backup is a symbolic link", r.restoreOf(c))
	r.want(outside, want)
}

// Under SELinux, files inherit the label of the directory into which they are downloaded.
func TestDownloadHasTheLabelOfTheBind(t *testing.T) {
	const attribute, label = "security.selinux", "system_u:object_r:container_file_t:s0"
	r := newRig(t, 1)
	dir := filepath.Join(r.Binds, "labelled")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	if err := syscall.Setxattr(dir, attribute, []byte(label), 0); err != nil {
		t.Log(err)
		tier.Missing(t, "the permission to set an SELinux label")
	}
	r.start("app", files{"rows": "1"})
	c := r.must(backupOf(workload.Live, volume("app"))).Copies[0]
	c.Parts[0].Data = bind(dir)
	request := r.restoreOf(c)
	request.Op = node.Fetch
	r.must(request)
	got := make([]byte, len(label)+1)
	if _, err := syscall.Getxattr(dir+datadir.StagingName, attribute, got); err != nil || !strings.HasPrefix(string(got), label) {
		t.Errorf("the label is %q: %v", got, err)
	}
}

func TestInstantFitsADiskOfItsSize(t *testing.T) {
	t.Run("installed", func(t *testing.T) { testInstantFits(newRig(t, 1)) })
	t.Run("current", func(t *testing.T) {
		current := nodetest.CurrentRestic(t)
		r := newRig(t, 1)
		r.Host.Config.Volumes.Restic = current
		testInstantFits(r)
	})
}

func testInstantFits(r *rig) {
	const size = 1 << 20
	dir := r.startOn("ext4")
	changing := []string{"app.db", "only/db", "*", "**", "[a]?", `back\slash`, "two\nlines", "!a, $HOME ", "\xff"}
	fill := func(text string, names ...string) {
		for _, name := range names {
			r.write(dir, files{name: strings.Repeat(text, size)})
		}
	}
	fill("a", changing...)
	fill("a", "ab", "\xfe", "inner/app.db")
	fill("four", "removed")
	r.hooks["copying path "+dir] = func() { fill("b", "app.db") }
	r.hooks["pause app"] = func() {
		fill("c", changing...)
		require.NoError(r.T, os.Remove(dir+"/removed"))
	}
	c := r.must(instantOf(bind(dir))).Copies[0]
	if c.Parts[0].Kept == "" {
		r.Fatalf("the backup has no later snapshot: %+v", c)
	}
	disk := filepath.Join(r.Binds, "small")
	nodetest.MountDiskOfSize(r.T, "tmpfs", disk, "12500k")
	c.Parts[0].Data = bind(disk + "/app")
	r.must(r.restoreOf(c))
	r.want(disk+"/app", nodetest.Files(r.T, dir))
}

func TestRestoredPostgresWarns(t *testing.T) {
	r := newRig(t, 1)
	const standby, archives = "is a standby", "archives its WAL"
	cases := map[string]struct {
		files files
		want  string
	}{
		"plain":      {files{"postgresql.conf": "#archive_mode = on\n"}, ""},
		"standby":    {files{"standby.signal": ""}, standby},
		"file":       {files{"postgresql.conf": "archive_mode = off\n Archive_Mode 'on' # yes\n"}, archives},
		"overridden": {files{"postgresql.conf": "archive_mode=on", "postgresql.auto.conf": "archive_mode = 'off'"}, ""},
		"argument":   {files{"postmaster.opts": `postgres "-c" "archive_mode=always"`}, archives},
		"option":     {files{"postmaster.opts": `postgres "--archive-mode=on"`}, archives},
		"elsewhere":  {files{"pg_wal/archive_status/1.done": ""}, archives},
	}
	for name, c := range cases {
		c.files["PG_VERSION"] = "18"
		r.write(filepath.Join(r.Binds, "all", name, "18/docker"), c.files)
	}
	stored := r.must(backupOf(workload.Live, bind(r.Binds+"/all"))).Copies[0]
	for name, c := range cases {
		request := r.restoreOf(stored)
		m := &request.Mounts[0]
		m.Data = volume(name)
		m.Path += "/" + name
		m.Database = node.PostgreSQL
		got := strings.Join(r.must(request).RestoreWarnings, " ")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got the warning %q, want %q", name, got, c.want)
		}
	}
}
