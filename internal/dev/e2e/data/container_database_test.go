package data_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestDatabaseInContainer follows the warning about a database outside any volume, with a storage driver that copies
// the image and with one that keeps the changes apart.
func TestDatabaseInContainer(t *testing.T) {
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		tier.NeedCommands(t, "sqlite3")
		t.Run("copy", func(t *testing.T) { testDatabaseInContainer(t, c.Engine, "vfs native") })
		t.Run("overlay", func(t *testing.T) { testDatabaseInContainer(t, withOverlay(t, c.Engine), "overlay2 overlayfs") })
	})
}

// withOverlay returns a dockerd that uses the default storage driver of its version.
func withOverlay(t *testing.T, dockerd string) string {
	const script = `#!/bin/bash
arguments="$*"
arguments="${arguments/driver vfs/driver overlay2}"
exec %s ${arguments/driver native/driver overlayfs}
`
	wrapper := filepath.Join(t.TempDir(), "sbin", "dockerd")
	require.NoError(t, os.Mkdir(filepath.Dir(wrapper), 0o755))
	require.NoError(t, os.Symlink(filepath.Join(dockerd, "../../bin"), filepath.Join(wrapper, "../../bin")))
	require.NoError(t, os.Symlink(filepath.Join(dockerd, "../runc"), filepath.Join(wrapper, "../runc")))
	require.NoError(t, os.WriteFile(wrapper, fmt.Appendf(nil, script, dockerd), 0o755))
	return wrapper
}

func testDatabaseInContainer(t *testing.T, dockerd, drivers string) {
	const (
		fill  = `CREATE TABLE t (v); INSERT INTO t SELECT randomblob(400) FROM generate_series(1, 5000)`
		image = "--user 70 --stop-signal KILL app:1 sleep infinity"
	)
	r := &adviceRig{VolumeRig: newFastRig(t, lab.Options{Managers: 1, Dockerd: dockerd}), status: new(e2e.Status{}.Summary)}
	if driver := strings.TrimSpace(r.Succeed("m1", "docker info --format '{{.Driver}}'")); !strings.Contains(drivers, driver) {
		t.Fatalf("dockerd uses the driver %s", driver)
	}
	r.Configure("")
	r.Succeed("m1", `cd `+r.TempDir()+` && p="/bin/sh /bin/sleep /usr/bin/sqlite3" && tar -ch $p $(ldd $p | grep -o '/[^ ]*\.so[^ ]*' | sort -u) | tar -x &&
		mkdir app state tmp data && sqlite3 app/shipped.db '`+fill+`' && chown -R 70 app state tmp data && chmod 700 state &&
		tar -c --mtime yesterday . | docker import - app:1`)
	r.Must("volume", "policy", "--exclude", "image:app")
	for name, files := range map[string]string{"blog": "/state/app.db", "wiki": "/app/app.db", "healthy": "/tmp/app.db /data/app.db"} {
		r.create(name, "--mount src="+name+",dst=/data "+image)
		r.awaitTask(name)
		// Opening a file for writing copies it into the container's layer.
		r.AwaitInTask(name, ": >>/app/shipped.db && for db in "+files+"; do sqlite3 $db '"+fill+"'; done")
	}
	setUpAll(r.VolumeRig)
	_, output, code := r.Try("m1", "volume", "backup")
	if code != 0 || strings.Count(output, "outside any volume") != 2 {
		t.Errorf("the backup exits with code %d, and should warn of two services:\n%s", code, output)
	}
	r.logStatus()
	r.readStatus()
	if f := r.finding(quorum.CodeAnonymous, "healthy"); f.Text != "" {
		t.Errorf("a false warning: %s", f.Text)
	}

	blog := r.finding(quorum.CodeAnonymous, "blog").Text
	copyIn := printedCommand(r.VolumeRig, blog, "docker volume create --numeric-owner")
	r.Succeed("m1", copyIn)
	r.Succeed("m1", printedCommand(r.VolumeRig, blog, "docker unpause"))
	r.Succeed("m1", copyIn)
	old := r.Succeed("m1", "echo "+e2e.ContainerOf("blog"))
	r.Succeed("m1", printedCommand(r.VolumeRig, blog, "docker service update --constraint-add --detach --mount-add"))
	r.WaitFor("a new task of blog", func() bool { return r.Succeed("m1", "echo "+e2e.ContainerOf("blog")) != old })
	if got := r.AwaitInTask("blog", "sqlite3 /state/app.db 'INSERT INTO t VALUES (1); SELECT count(*) FROM t'"); got != "5001\n" {
		t.Errorf("after the move, the table has %q rows", got)
	}

	wiki := r.finding(quorum.CodeAnonymous, "wiki").Text
	copyOut := printedCommand(r.VolumeRig, wiki, "docker cp")
	if got := r.Succeed("m1", "cd "+r.TempDir()+" && "+copyOut+" && sqlite3 */app.db 'SELECT count(*) FROM t'"); got != "5000\n" {
		t.Errorf("the copy has %q rows", got)
	}
	r.runPrinted(printedCommand(r.VolumeRig, wiki, exclude), "wiki", 0)

	if _, output, code := r.Try("m1", "volume", "backup"); code != 0 || strings.Contains(output, "warning") {
		t.Errorf("after the advice, the backup exits with code %d:\n%s", code, output)
	}
	for _, v := range r.readStatus().Protection {
		if v.IsAtRisk() {
			t.Errorf("after the advice, %s", v)
		}
	}
}
