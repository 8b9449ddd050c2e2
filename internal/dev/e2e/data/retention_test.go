package data_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRetentionOfTwoManagers runs the commands as cron does, on m1. m2 keeps more, until it leaves.
func TestRetentionOfTwoManagers(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 2})
	v.ImportShellImage()
	v.CreateService("db", "--constraint node.hostname==m1 "+e2e.ShellImage)
	kit := filepath.Join(v.Dir, "kit.txt")
	v.SetUp("m1", "--store", v.Store(), "--new-kit", kit)
	v.SetUp("m2", "--kit", kit)
	for node, rules := range map[string]string{"m1": "{last: 2}", "m2": "{last: 9}"} {
		path := v.Node(node).ConfigFile()
		v.Write(path, regexp.MustCompile(`(?m)^retention:.*\n( .*\n)*`).ReplaceAllString(v.Read(path), "retention: "+rules+"\n"))
		v.SetUp(node)
	}

	round := 0
	backUp := func() (snapshots, data int) {
		round++
		v.Write(v.VolumeDir("m1", "db")+"/rows", fmt.Sprint(round))
		v.Must("volume", "backup", "db", "--allow-shrink")
		v.Must("backup", "--mode", "hot")
		v.Must("snapshot", "expire", "--delete", "--allow-shrink")
		manifests, _ := filepath.Glob(filepath.Join(v.StoreDir(), "*", v.NodeID("m1"), "*.json"))
		return len(manifests), len(strings.Fields(v.Succeed("m1", "find "+v.StoreDir()+"/volume-index -path '*/db/*' -type f")))
	}
	for range 3 {
		backUp()
	}
	if snapshots, data := backUp(); snapshots < 4 || data != 4 {
		t.Errorf("%d snapshots and %d backups of data are left after four rounds, although m2 keeps nine", snapshots, data)
	}
	if status := v.ReadStatus("m1"); !status.Reports("m2 keeps snapshots by {last: 9}") || !status.Reports(v.Node("m1").ConfigFile()) {
		t.Errorf("status does not name the difference and the file:\n%s", status.Findings())
	}

	v.Succeed("m1", "docker node demote m2")
	v.WaitFor("m2 to lose its vote", func() bool { return len(v.ManagersOf("m1")) == 1 })
	if snapshots, data := backUp(); snapshots != 2 || data != 2 {
		t.Errorf("%d snapshots and %d backups of data are left, although only m1 is a manager, and keeps two", snapshots, data)
	}
}
