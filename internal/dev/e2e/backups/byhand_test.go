package backups_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRestoreByHand follows docs/restore-by-hand.md verbatim after the only manager, which is
// autolocked, has lost its disk. It restores a working swarm from a snapshot without swarmdr. Only
// systemctl is a fake. Package snapshot tests the commands with every kind of key.
func TestRestoreByHand(t *testing.T) {
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.Populate("m1")
	kept := f.Secrets("m1", "kept", 3)
	name := f.Backup("m1", "--mode", "hot").Name
	f.Kill("m1")
	f.Lose([]string{"m1"})

	restore := filepath.Join(t.TempDir(), "restore")
	own := strings.NewReplacer(
		"/mnt/backup/CLUSTER/NODE/TIME", filepath.Join(f.StoreDir(), name),
		"/root/identity.txt", f.Identity(),
		"/root/unlock.key", f.Lab.UnlockKeyFile(),
		"/root/signing.pub", filepath.Join(f.Node("m1").Dir(), "swarmdr", "signing.pub"),
		"/root/restore", restore,
		"/var/lib/docker", f.Node("m1").DataRoot(),
	)
	followByHand(f, own)
	f.WantSecrets("m1", kept)
	f.WantKey("m1", true)
	if _, err := os.Stat(restore); err == nil {
		t.Errorf("%s is left", restore)
	}
}

// followByHand runs the commands as separate scripts, because dockerd starts and stops in between. The
// first lines, up to the next cd, set up the shell.
func followByHand(f *e2e.Fixture, own *strings.Replacer) {
	f.Helper()
	setup, script := "", ""
	run := func() {
		f.Succeed("m1", setup+script)
		script = ""
	}
	for _, l := range e2e.ClaimedBy(f.T, "TestRestoreByHand") {
		line := own.Replace(l.Line)
		switch {
		case setup == "":
			script += line + "\n"
			if strings.HasPrefix(line, "cd ") {
				setup, script = script, ""
			}
		case strings.HasPrefix(line, "systemctl stop "):
			run()
			f.Check(f.Lab.Stop(f.Context(), 20*time.Second, "m1"))
		case strings.HasPrefix(line, "systemctl start "):
			run()
			f.Start("m1")
		case strings.HasPrefix(line, "docker node ls"):
			run()
			f.WaitFor("the swarm is back", func() bool {
				_, code := f.Shell("m1", line)
				return code == 0
			})
		default:
			script += line + "\n"
		}
	}
	run()
}
