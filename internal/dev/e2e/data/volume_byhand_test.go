package data_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// TestBaseBackupByHand follows docs/restore-by-hand.md for a base backup with volumes for the WAL and a tablespace.
func TestBaseBackupByHand(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "age", "jq", "openssl")
	const name = "db"
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportImage(databaseImage, "databases")
	v.Succeed("m1", `printf "it's secret" | docker secret create password -`)
	d := spreadPostgres()
	startDatabase(v, name, d)
	v.Must("volume", "policy", "--exclude", "image:swarmdr/databases", "--set", name+":pause.max=1ms")
	setUpAll(v)
	acknowledged := countRows(v, name, d)
	v.Must("volume", "backup")
	b := backups(v, name)[0]
	if b.Method != volumes.BaseBackup {
		t.Fatalf("the backup has the method %s", b.Method)
	}

	files := restoreByHand(v, b.Name())
	v.Succeed("m1", "docker service scale --detach "+name+"=0")
	v.WaitFor("the task to stop", func() bool {
		running, _ := v.Shell("m1", "docker ps --quiet")
		return strings.TrimSpace(running) == ""
	})
	for _, p := range b.Parts {
		dir := v.VolumeDir("m1", p.Source)
		v.Empty(dir)
		v.Succeed("m1", "cp -a "+files+p.Path+"/. "+dir)
	}
	v.Succeed("m1", "docker service scale --detach "+name+"=1")
	if got := countRows(v, name, d); len(got) != 2 || got[0] < acknowledged[0] || got[1] < acknowledged[1] {
		t.Errorf("the database has %v rows, but %v were acknowledged before the backup", got, acknowledged)
	}
	if out, code := v.InTask(name, "", d.check); code != 0 {
		t.Errorf("the database fails the check:\n%s", out)
	}
}

// restoreByHand runs the commands of the manual for a record, and returns their directory of files.
func restoreByHand(v *e2e.VolumeRig, record string) string {
	_, section, _ := strings.Cut(v.Read("../../../../docs/restore-by-hand.md"), "\n## The data of a service\n")
	var script strings.Builder
	for _, block := range regexp.MustCompile("(?s)\n```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		script.WriteString(block[1])
	}
	root := v.TempDir()
	own := strings.NewReplacer(
		"/mnt/backup/volume-index/CLUSTER/SERVICE/NODE/TIME.txt", "$(echo "+v.StoreDir()+"/volume-index/*/"+record+".txt)",
		"/mnt/backup", v.StoreDir(),
		"/root/identity.txt", v.Identity(),
		"/root/signing.pub", v.Node("m1").Dir()+"/swarmdr/signing.pub",
		"/root", root)
	if out, err := exec.Command("bash", "-c", own.Replace(script.String())).CombinedOutput(); err != nil {
		v.Fatalf("the commands of the manual fail: %v\n%s", err, out)
	}
	return filepath.Join(root, "restore", "files")
}
