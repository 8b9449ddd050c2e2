package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecoverOverSSH rejoins the lost managers through a real sshd on each host, as docker's own tools
// would connect.
func TestRecoverOverSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.populate("m3")
	f.renew("m1", "m2")
	f.sshKeys()
	var flags []string
	for _, name := range []string{"m1", "m2"} {
		f.sshd(name)
		flags = append(flags, "--manager", fmt.Sprintf("%s=ssh://root@%s", name, f.node(name).Address))
	}
	line := "swarmdr recover %s " + strings.Join(flags, " ")
	var p planJSON
	out, code := f.shell("m3", fmt.Sprintf(line, "plan -o json"))
	if code != 0 {
		t.Fatal("no plan")
	}
	f.decode(out, &p)
	f.succeed("m3", fmt.Sprintf(line, "run --confirm "+p.Token))
	f.wantManagers("m3")
	f.wantKey("m3", true)
}

// sshKeys makes keys, and an ssh that uses them: the one on PATH for f.shell.
func (f *fixture) sshKeys() {
	f.Helper()
	for _, key := range []string{"host_key", "user_key"} {
		f.run(exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(f.dir, key)))
	}
	wrapper := fmt.Sprintf("#!/bin/sh\nexec /usr/bin/ssh -F none -i %[1]s/user_key -o BatchMode=yes -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=%[1]s/known \"$@\"\n", f.dir)
	f.check(os.WriteFile(filepath.Join(f.dir, "ssh"), []byte(wrapper), 0o755))
}

// sshd accepts root logins on a host, where docker connects to the host's own dockerd. The given
// directories come first in PATH. It runs until stop is called or the test ends.
func (f *fixture) sshd(name string, programs ...string) (stop func()) {
	f.Helper()
	f.check(os.MkdirAll("/run/sshd", 0o755))
	n := f.node(name)
	conf := filepath.Join(f.dir, name+".sshd")
	f.write(conf, fmt.Sprintf(
		"ListenAddress %s\nHostKey %s/host_key\nAuthorizedKeysFile %s/user_key.pub\nStrictModes no\nUsePAM yes\nPidFile none\n"+
			"PasswordAuthentication no\nKbdInteractiveAuthentication no\nPermitRootLogin yes\nSubsystem sftp internal-sftp\nSetEnv PATH=%s DOCKER_HOST=%s SWARMDR_CONFIG=%s\n",
		n.Address, f.dir, f.dir, strings.Join(append(programs, os.Getenv("PATH")), ":"), n.DockerHost(), n.ConfigFile()))
	cmd := n.Command(f.Context(), "/usr/sbin/sshd", "-D", "-e", "-f", conf)
	f.check(cmd.Start())
	stop = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	f.Cleanup(stop)
	f.waitFor("sshd listens on "+name, func() bool {
		return n.Command(f.Context(), "bash", "-c", fmt.Sprintf("exec 3<>/dev/tcp/%s/22", n.Address)).Run() == nil
	})
	return stop
}

// TestRebuiltHostOverSSH: a changed host key is reported in one line, which includes the fix.
func TestRebuiltHostOverSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 2, Autolock: true})
	f.sshKeys()
	stop, address := f.sshd("m1"), f.node("m1").Address.String()
	f.shell("m2", "ssh root@"+address+" true && rm host_key host_key.pub && ssh-keygen -q -t ed25519 -N '' -f host_key")
	stop()
	f.renew("m1")
	f.sshd("m1")
	f.kill("m2")
	f.start("m2")
	plan := "swarmdr recover plan --manager m1=ssh://root@" + address + " 2>&1"
	out, _ := f.shell("m2", plan)
	_, remedy, found := strings.Cut(out, address+" has a new ssh host key; if you rebuilt it, run: ")
	if !found || strings.Contains(out, "@@@") {
		t.Fatalf("the plan says:\n%s", out)
	}
	remedy, _, _ = strings.Cut(remedy, "\n")
	if out, code := f.shell("m2", remedy+" && "+plan); code != 0 || !strings.Contains(out, "--confirm") {
		t.Errorf("after %s:\n%s", remedy, out)
	}
}
