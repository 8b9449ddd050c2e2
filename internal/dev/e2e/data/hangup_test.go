package data_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// login is a shell on a terminal of m1.
type login struct {
	*e2e.Running
	keys io.Writer
}

// logIn types a command of swarmdr. Killed closes the terminal, and the shell sends SIGHUP to the whole job.
func logIn(v *e2e.VolumeRig, args ...string) login {
	cmd := v.Node("m1").Command(v.Context(), "script", "-qfc", "exec bash --norc", "/dev/null")
	r := &e2e.Running{Fixture: v.Fixture, Cmd: cmd, Ended: make(chan error, 1)}
	cmd.Env = append(append(cmd.Env, v.Env...), "TERM=xterm", "NO_COLOR=", "HISTFILE=")
	cmd.Stdout = &r.Said
	keys, err := cmd.StdinPipe()
	v.Check(err)
	v.Check(cmd.Start())
	go func() { r.Ended <- cmd.Wait() }()
	v.Cleanup(func() { v.Log(&r.Said) })
	fmt.Fprintf(keys, "stty cols 200 rows 50; swarmdr %s; echo code=$?\n", strings.Join(args, " "))
	return login{r, keys}
}

func (l login) await(text string) {
	l.Helper()
	l.WaitFor("the terminal to show "+text, func() bool { return strings.Contains(l.Said.String(), text) })
}

// TestLostTerminal interrupts the replacement of a worker, continues it, and closes the terminal during the restore
// through ssh. It then closes the terminal of a restore on this host.
func TestLostTerminal(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "script", "ssh", "sshd")
	v := newFastRig(t, lab.Options{Managers: 1, Workers: 2})
	gate := v.Dir + "/gate" // each restore creates it, and waits for its removal
	script := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *' restore '*) : >%s; while [ -e %[1]s ]; do sleep 0.1; done; esac\nexec %s/restic \"$@\"\n", gate, v.Dir)
	v.Check(os.WriteFile(v.Dir+"/slow-restic", []byte(script), 0o755))
	awaitRestic := func() { v.WaitFor("restic to start", func() bool { return e2e.Exists(gate) }) }
	v.Configure("volumes: {restic: " + v.Dir + "/slow-restic}")
	a := v.Agents()
	a.StartAgent("w1")
	v.Succeed("w2", "docker swarm leave")
	v.Succeed("m1", "docker node rm --force w2")
	v.CreateService("far", "--constraint node.hostname==w1 "+lab.TaskImage)
	v.CreateService("near", "--constraint node.hostname==m1 "+lab.TaskImage)
	far := v.Fill(v.VolumeDir("w1", "far"))
	near := v.Fill(v.VolumeDir("m1", "near"))
	v.Must("volume", "backup")
	a.EndAgent("w1", syscall.SIGTERM)
	v.Kill("w1")
	v.SSHKeys()
	refuseLogins := v.StartSSHD("w2", filepath.Dir(e2e.Exe))
	v.WaitFor("w1 to be down", func() bool { return strings.Contains(v.Succeed("m1", "docker node ls"), " Down ") })

	flags := []string{"--identity", v.Identity(), "--no-setup", "--worker", "w1=ssh://root@" + v.Node("w2").Address.String()}
	var plan e2e.PlanJSON
	v.Decode(v.Succeed("m1", "swarmdr recover plan -o json "+strings.Join(flags, " ")), &plan)
	l := logIn(v, e2e.RecoverRun(plan.Token, flags)...)
	awaitRestic()
	fmt.Fprint(l.keys, "\x03")
	l.await("code=130")
	v.Check(os.Remove(gate))
	v.Fails("the service far is held", "recover", "plan")

	l = logIn(v, "recover", "plan")
	l.await("yes or no [yes]")
	if screen := l.Said.String(); strings.Contains(screen, `\u001b`) || !strings.Contains(screen, "interrupted") {
		t.Error("the question lacks the cause, or shows its colours as text")
	}
	fmt.Fprintln(l.keys)
	awaitRestic()
	refuseLogins() // as after the end of a forwarded ssh agent
	l.Killed()
	v.Fails("is still running", "status")
	v.WantPrinted("m1", []string{"recover", "status"}, "is still running")
	logIn(v, "recover", "plan").await("code=3")
	v.Check(os.Remove(gate))
	v.WaitFor("the run to end", func() bool { out, _, _ := v.Try("m1", "status"); return strings.Contains(out, "Last run") })
	v.Fails(plan.Token+" finished at", "recover", "plan")
	v.WantFiles(v.VolumeDir("w2", "far"), far)
	v.WantReleased("far", "w2")

	v.Write(v.VolumeDir("m1", "near")+"/wrong", "")
	l = logIn(v, v.Confirmed("near", "--keep-old")...)
	awaitRestic()
	l.Killed()
	v.Check(os.Remove(gate))
	v.WaitFor("the data to be replaced", func() bool { return !e2e.Exists(v.VolumeDir("m1", "near") + "/wrong") })
	v.WaitFor("the restore to end", func() bool { _, held := v.HoldOf("near"); return !held })
	v.WantFiles(v.VolumeDir("m1", "near"), near)
}
