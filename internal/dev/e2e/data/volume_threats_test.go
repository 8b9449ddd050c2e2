package data_test

import (
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestVolumeThreats checks what the threat model promises about workers, links and the output of commands.
func TestVolumeThreats(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "script")
	v := newFastRig(t, lab.Options{Managers: 1, Workers: 1})
	v.Configure("volumes: {task_binds: true}")
	v.ImportShellImage()
	v.Agents().StartAgent("w1")
	part(v, "foreign volume", testForeignVolume)
	part(v, "links", testLinks)
	part(v, "error output", testErrorOutput)
}

const onManager = "--constraint node.role==manager "

func testForeignVolume(v *e2e.VolumeRig) {
	v.CreateService("vault", onManager+lab.TaskImage)
	v.CreateService("app", "--constraint node.role==worker "+lab.TaskImage)
	v.Succeed("w1", "docker volume create vault")
	v.Write(v.VolumeDir("m1", "vault")+"/file", "manager")
	v.Write(v.VolumeDir("w1", "vault")+"/file", "worker")
	v.WaitFor("the worker's agent", func() bool { _, _, code := v.Try("m1", "volume", "backup", "app"); return code == 0 })
	v.Must("volume", "backup")
	wantBackups(v, "vault", 1)
	v.Must("volume", "restore", "vault", "--identity", v.Identity(), "--target", v.Dir+"/out")
	if got := v.Read(v.Dir + "/out/data/file"); got != "manager" {
		v.Errorf("the restore has the file of the %s", got)
	}
}

func testLinks(v *e2e.VolumeRig) {
	dir := v.HostDir()
	v.Succeed("m1", "cd "+dir+" && mkdir real private && echo 1 >real/picture && echo 1 >private/marker && ln -s real uploads")
	v.CreateBare("uploads", onManager+"--mount type=bind,src="+dir+"/uploads,dst=/u "+lab.TaskImage)
	v.Succeed("m1", "docker volume create -o type=none -o o=bind -o device="+dir+"/uploads bound")
	v.CreateService("bound", onManager+lab.TaskImage)
	v.Must("volume", "backup")

	v.Check(os.Remove(dir + "/uploads"))
	v.Check(os.Symlink("private", dir+"/uploads"))
	for _, service := range []string{"uploads", "bound"} {
		v.Fails("a symbolic link leads it to "+dir+"/private", "volume", "backup", service)
		wantBackups(v, service, 1)
	}
}

func testErrorOutput(v *e2e.VolumeRig) {
	const password = "canary4711"
	v.CreateService("db", onManager+`-e URL=`+password+` --label 'swarmdr.backup.dump=cat "$URL"' --label swarmdr.backup.restore=cat `+e2e.ShellImage)
	logged := v.Fails("prints it only on a terminal", "volume", "backup")
	status, _, _ := v.Try("m1", "status", "-o", "json")
	config := v.Succeed("m1", "docker config inspect swarmdr-volumes")
	if all := logged + status + config; strings.Contains(all, password) {
		v.Errorf("the password is in:\n%s", all)
	}
	const advice = "swarmdr volume backup db"
	if !strings.Contains(status, "run `"+advice+"` on a terminal") {
		v.Errorf("status lacks the advice:\n%s", status)
	}
	if shown, _ := v.Shell("m1", "script --quiet --command '"+advice+"' /dev/null"); !strings.Contains(shown, password) {
		v.Errorf("the terminal lacks the cause:\n%s", shown)
	}
}
