package data_test

import (
	"regexp"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestBadDeployment follows the plan of a restore, which must not advise a second rollback.
func TestBadDeployment(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.CreateService("app", lab.TaskImage)
	dir := v.VolumeDir("m1", "app")
	want := v.Fill(dir)
	v.Must("volume", "backup")
	v.Succeed("m1", "docker tag "+lab.TaskImage+" 127.0.0.1/bad && docker service update --quiet --no-resolve-image --image 127.0.0.1/bad app")
	v.Fill(dir)

	restore := v.RestoreArgs("app", "--keep-old")
	advice := regexp.MustCompile("docker service rollback[^`]*")
	v.Succeed("m1", advice.FindString(v.Fails("needs a confirmation", restore...)))
	if plan := v.Fails("needs a confirmation", restore...); advice.MatchString(plan) {
		t.Errorf("the plan advises a rollback to the bad image:\n%s", plan)
	}
	v.Must(v.WithToken(restore...)...)
	v.WantFiles(dir, want)
	v.Succeed("m1", "docker ps --format '{{.Image}}' | grep -x "+lab.TaskImage)
}
