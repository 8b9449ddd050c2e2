package data_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// loseShareWithWorker mounts an empty volume in the place of the share. The service app fails over, and gets one stray
// file. It returns the files of app.
func (r shareRig) loseShareWithWorker(spare string) map[string]string {
	if !slices.Equal(r.RunningOn("app"), []string{"w1"}) {
		r.moveApp("m1", "w1")
	}
	r.write()
	r.Must("volume", "backup")
	r.Succeed("m1", "umount --lazy "+r.share)
	r.mount(spare, r.share)
	r.Succeed("m1", "mkdir "+r.app)
	r.loseWorker()
	r.awaitOn("app", "m1")
	r.Succeed("m1", "echo stray >/proc/$(docker inspect --format '{{.State.Pid}}' $(docker ps --quiet --filter name=^app))/root/data/stray")
	return r.ListFiles(r.app)
}

func (r shareRig) wantRecovered(stray map[string]string) {
	r.Helper()
	r.agents.StartAgent("w1")
	r.wantWritten()
	r.WantFiles(strings.TrimSpace(r.Succeed("m1", "ls -d "+r.app+".swarmdr-old-*")), stray)
	r.Must("volume", "backup")
	r.wantProtected()
}

var (
	promptPattern = regexp.MustCompile(`\n(Host|Kit file|yes or no|Press Enter)[^\n]*: $`)
	exitPattern   = regexp.MustCompile(`code=\d+`)
)

// answer waits for the next prompt, which must follow the question. It returns the length of the screen.
func (l login) answer(from int, question, text string) int {
	l.Helper()
	var screen string
	l.WaitFor("the next question", func() bool {
		screen = l.Said.String()[from:]
		return promptPattern.MatchString(screen) || exitPattern.MatchString(screen)
	})
	if !strings.Contains(strings.Join(strings.Fields(screen), " "), question) {
		l.Fatalf("the dialogue does not ask %q", question)
	}
	fmt.Fprintln(l.keys, text)
	return from + len(screen)
}

func testShareLostWithNode(r shareRig) {
	stray := r.loseShareWithWorker("spare2")
	l := logIn(r.VolumeRig, "recover", "plan", "--no-setup")
	seen := l.answer(0, "Which host replaces the worker w1?", r.Node("w1").DockerHost())
	seen = l.answer(seen, "Kit file", r.kit())
	seen = l.answer(seen, "keep the present data beside it?", "yes")
	l.answer(seen, "Run this plan now?", "yes")
	l.WaitFor("the run to end", func() bool { return exitPattern.MatchString(l.Said.String()) })
	if got := exitPattern.FindString(l.Said.String()); got != "code=0" {
		r.Errorf("the dialogue exits with %s", got)
	}
	if strings.Contains(l.Said.String(), "does not restore") {
		r.Error("the plan denies a restore that the run makes")
	}
	r.wantRecovered(stray)
}

// runIncomplete returns the command and the report of a recovery that must leave the files of app alone, and exit with code 8.
func (r shareRig) runIncomplete(host string, flags ...string) (command, report string) {
	r.Helper()
	before := r.ListFiles(r.app)
	flags = append(flags, "--no-setup", "--worker", "w1="+host)
	if plan := r.Succeed("m1", "swarmdr recover plan "+strings.Join(flags, " ")); !strings.Contains(plan, "The share has lost") {
		r.Error("the plan does not report the lost share")
	}
	var plan e2e.PlanJSON
	r.Decode(r.Succeed("m1", "swarmdr recover plan -o json "+strings.Join(flags, " ")), &plan)
	command = "swarmdr " + strings.Join(e2e.RecoverRun(plan.Token, flags), " ")
	report, code := r.Shell("m1", command)
	if code != 8 {
		r.Errorf("the run exits with code %d, want 8", code)
	}
	r.WantFiles(r.app, before)
	return command, report
}

func testShareLostWithoutKeepOld(r shareRig) {
	stray := r.loseShareWithWorker("spare3")
	command, report := r.runIncomplete(r.Node("w1").DockerHost(), "--kit", r.kit())
	remedy := printedCommand(r.VolumeRig, report, "swarmdr volume restore --at --keep-old --kit --on")
	r.Must(r.WithToken(strings.Fields(strings.Replace(remedy, "FILE", r.kit(), 1))[1:]...)...)
	r.Succeed("m1", command)
	r.wantRecovered(stray)
}

// testShareLostWithoutKit uses ssh, so that the plan sees that cron lacks its path, and holds it.
func testShareLostWithoutKit(r shareRig) {
	stray := r.loseShareWithWorker("spare4")
	r.SSHKeys()
	r.StartSSHD("w1", filepath.Dir(e2e.Exe))
	command, report := r.runIncomplete("ssh://root@"+r.Node("w1").Address.String(), "--keep-old")
	if !strings.Contains(report, "Repeat this command with --kit FILE.") {
		r.Error("the run does not ask for the kit")
	}
	r.Succeed("m1", command+" --kit "+r.kit())
	r.wantRecovered(stray)
}
