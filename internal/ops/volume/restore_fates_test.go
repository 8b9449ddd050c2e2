package volume

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestShareIsRestoredOnlyOnce has two writers whose backups have recorded the loss of their share. After the restore of the first,
// the share gets new data.
func TestShareIsRestoredOnlyOnce(t *testing.T) {
	tier.Need(t, tier.E2E)
	newer := files{"photo": newerPhoto}
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		losesSpool, backsUpBetween, losesShareAgain, choosesBackup bool
		wantShare                                                  files
		wantJob                                                    string
	}{
		"local data is intact": {wantShare: newer, wantJob: "2"},
		"local data is lost":   {losesSpool: true, wantShare: newer, wantJob: "1"},
		"backup in between":    {losesSpool: true, backsUpBetween: true, wantShare: newer, wantJob: "1"},
		"share is lost again":  {losesShareAgain: true, wantShare: photos, wantJob: "2"},
		"backup is chosen":     {choosesBackup: true, wantShare: photos, wantJob: "1"},
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			dir := w.sharedDirectory()
			spool := w.nodes["n1"].VolumeDir("spool")
			w.deploy("app", labels("=true"), bindAt(dir, "/data"))
			w.deploy("cron", labels("=true"), bindAt(dir, "/data"), volumeAt("spool", "/spool"))
			w.write(spool, files{"job": "1"})
			w.backUp("")
			second := RestoreOptions{KeepOld: true}
			if c.choosesBackup {
				second.At = time.Now()
			}

			w.write(spool, files{"job": "2"})
			w.empty(dir)
			if c.losesSpool {
				w.empty(spool)
			}
			w.backUp("suspect")
			w.wantFinding("cron", "`swarmdr volume restore cron --keep-old")
			w.mustRestore("app", RestoreOptions{KeepOld: true})
			if c.backsUpBetween {
				w.backUp("", "app")
			}
			w.write(dir, newer)
			if c.losesShareAgain {
				w.empty(dir)
				w.write(dir, files{"photo": "?"})
			}

			step := w.mustRestore("cron", second)
			w.want(dir, c.wantShare)
			w.want(spool, files{"job": c.wantJob})
			if !c.choosesBackup && !strings.Contains(strings.Join(step.Warnings, " "), "add --at TIME") {
				t.Errorf("the plan does not say how to replace what it keeps: %q", step.Warnings)
			}
			w.wantAllReleased()
			w.backUp("")
		}
	}
	concurrently(t, tests)
}

func TestRestoreOfReaderWithNothingToDo(t *testing.T) {
	tier.Need(t, tier.E2E)
	w := newWorld(t, "n1", "n2")
	dir := w.sharedDirectory()
	mount := bindAt(dir, "/data")
	w.deploy("app", labels("=true"), mount)
	mount.ReadOnly = true
	w.deploy("web", labels("=true"), mount)
	w.backUp("")
	w.write(dir, files{"photo": newerPhoto})
	if step := w.mustRestore("web", RestoreOptions{KeepOld: true}); !strings.Contains(step.String(), "was not needed") {
		t.Errorf("the result is %q", step)
	}
	w.want(dir, files{"photo": newerPhoto})
	w.wantAllReleased()
}
