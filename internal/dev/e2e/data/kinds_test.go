package data_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// serviceKind is a way in which people run a service.
type serviceKind struct {
	name, flags, script string
	// state must be listed count times by `docker service ps` before the backup.
	state string
	count int
	// code is the exit code of a restore and of a recovery, and drill is the result of a drill.
	code  int
	drill string
	// mayMove means that the swarm has a second node on which the service could start.
	mayMove bool
}

var serviceKinds = []serviceKind{
	{name: "long-running", script: "sleep 99999", state: "Running", count: 1, drill: health.Passed},
	{name: "hourly", flags: "--restart-delay 1h", script: "true", state: "Complete", count: 1, drill: health.Passed},
	{name: "polling", flags: "--restart-delay 3s", script: "true", state: "Complete", count: 2, drill: health.Passed},
	{name: "error on purpose", flags: "--restart-condition on-failure --restart-delay 1h", script: "exit 1", state: "Failed", count: 1, code: 8, drill: health.Failed},
	{name: "crashing", flags: "--restart-delay 1s", script: "sleep 1; exit 1", state: "Failed", count: 3, code: 8, drill: health.Failed},
	{name: "unpinned", flags: "--restart-delay 1s", script: "sleep 1; exit 1", state: "Failed", count: 3, code: 8, drill: health.Failed, mayMove: true},
	{name: "no replicas", flags: "--replicas 0", script: "sleep 99999", drill: health.NotTested},
}

// TestKindsOfServices gives each kind a restore, a drill and a recovery. Each must end with the right bytes, and without a hold.
func TestKindsOfServices(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, kind := range serviceKinds {
		t.Run(kind.name, func(t *testing.T) {
			r := deployKind(t, kind)
			r.restore()
			r.runDrill()
			r.recoverAll()
		})
	}
}

type kindRig struct {
	*e2e.VolumeRig
	serviceKind
	kit   string
	files map[string]string
}

func deployKind(t *testing.T, kind serviceKind) *kindRig {
	o := lab.Options{Managers: 1}
	if kind.mayMove {
		o.Workers = 1
	}
	v := newFastRig(t, o)
	v.Configs = v.BareConfigs()
	r := &kindRig{VolumeRig: v, serviceKind: kind, kit: v.Dir + "/kit.txt"}
	v.ImportShellImage()
	if kind.mayMove { // so that the task stays with its data until the test holds it
		v.Succeed("m1", "docker node update --availability pause w1")
	}
	v.Succeed("m1", "docker volume create app")
	r.files = v.Fill(v.VolumeDir("m1", "app"))
	v.Succeed("m1", fmt.Sprintf("docker service create --detach --no-resolve-image --stop-signal KILL --name app --mount src=app,dst=/data %s swarmdr/shell:1 sh -c '%s'",
		kind.flags, kind.script))
	v.WaitFor("the first tasks", func() bool { return strings.Count(v.Succeed("m1", "docker service ps app"), kind.state) >= kind.count })
	v.SetUp("m1", "--store", v.Store(), "--new-kit", r.kit, "--volumes", "all")
	v.WaitFor("a backup during which no task starts", func() bool {
		_, code := v.Shell("m1", "swarmdr volume backup")
		return code == 0
	})
	v.Must("backup", "--mode", "hot")
	return r
}

func (r *kindRig) restore() {
	r.Write(r.VolumeDir("m1", "app")+"/later", "written after the backup")
	r.runAndRelease("restore", r.WithToken("volume", "restore", "app", "--keep-old", "--wait", "45s", "--kit", r.kit))
}

func (r *kindRig) runDrill() {
	out, stderr, code := r.Try("m1", "drill", "--services", "--start-timeout", "20s", "--kit", r.kit, "--verbose")
	r.Logf("the drill exits with %d:\n%s%s", code, stderr, out)
	if want := "app: " + strings.ReplaceAll(r.drill, "-", " "); !strings.Contains(strings.ToLower(out), want) || (code == 0) != (r.drill == health.Passed) {
		r.Errorf("want %q, and an exit code to match", want)
	}
}

func (r *kindRig) recoverAll() {
	r.Succeed("m1", "docker swarm leave --force")
	r.WaitFor("the volume to be removed", func() bool {
		_, code := r.Shell("m1", "docker ps --all --quiet | xargs -r docker rm --force; docker volume rm app")
		return code == 0
	})
	flags := []string{"--kit", r.kit, "--no-setup", "--snapshot", "latest"}
	r.runAndRelease("recovery", append(e2e.RecoverRun(r.Plan("m1", flags).Token, flags), "--wait", "45s"))
}

var wayOut = regexp.MustCompile("pin the service with `([^`]+)`, and run `([^`]+)`")

func (r *kindRig) runAndRelease(what string, args []string) {
	out, stderr, code := r.Try("m1", args...)
	r.Logf("the %s exits with %d:\n%s%s", what, code, stderr, out)
	if code != r.code {
		r.Errorf("want the exit code %d", r.code)
	}
	if strings.Contains(stderr+out, "meets constraints") {
		r.Error("the screen shows the hold as an error of the service")
	}
	r.WantFiles(r.VolumeDir("m1", "app"), r.files)

	if _, held := r.HoldOf("app"); held != r.mayMove {
		r.Errorf("after the %s, the service is held: %t", what, held)
	}
	if commands := wayOut.FindStringSubmatch(stderr + out); commands != nil {
		r.Succeed("m1", commands[1])
		screen, _ := r.Shell("m1", commands[2]) // its exit code reports the failing tasks
		r.Log(screen)
	}
	if _, held := r.HoldOf("app"); held {
		r.Errorf("the screen of the %s has not led out of the hold", what)
	}
}
