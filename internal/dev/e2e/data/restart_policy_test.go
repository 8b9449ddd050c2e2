package data_test

import (
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestApplicationStartsAfterItsDatabase orders a recovery through files in /signals. The dump of db loads only after both
// applications have given up, and the dump of archive only after they run again.
func TestApplicationStartsAfterItsDatabase(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportShellImage()
	signals, err := os.MkdirTemp("/run", tier.TempPrefix()) // no path below /run counts as data
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(signals) })
	v.Write(signals+"/db", "")
	common := "--mount type=bind,src=" + signals + ",dst=/signals "
	createDumped := func(name, condition string) {
		wait := "i=0; until " + condition + "; do [ $((i+=1)) -lt 120 ] || exit 1; sleep 1; done; "
		v.CreateService(name, common+"--label 'swarmdr.backup.dump=echo rows' "+
			"--label 'swarmdr.backup.restore="+wait+"cat >/signals/"+name+"' "+e2e.ShellImage)
	}
	createDumped("db", "[ -e /signals/app.failed -a -e /signals/stateful.failed ] && sleep 10")
	createDumped("archive", "[ -e /signals/app -a -e /signals/stateful ]")
	application := func(name string) string {
		return "--restart-delay 1s --stop-signal KILL swarmdr/shell:1 sh -c '" +
			"[ -e /signals/db ] || { >/signals/" + name + ".failed; exit 1; }; >/signals/" + name + "; sleep infinity'"
	}
	v.CreateBare("app", common+"--label swarmdr.backup=false --restart-max-attempts 1 "+application("app"))
	v.CreateService("stateful", common+"--restart-max-attempts 1 "+application("stateful"))
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")

	v.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm db archive stateful")
	v.Empty(signals)
	v.Must(e2e.RecoverRun(v.Plan("m1", v.SnapshotFlags()).Token, v.SnapshotFlags())...)
	if got := strings.TrimSpace(v.Succeed("m1", "cat "+signals+"/archive")); got != "rows" {
		t.Errorf("archive has loaded %q", got)
	}
	for _, name := range []string{"db", "archive", "app", "stateful"} {
		v.WantReleased(name, "m1")
	}
}
