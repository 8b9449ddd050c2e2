package data_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestFilesOfAnotherSwarm recovers the only server after a new swarm has run a service with the old names on it.
func TestFilesOfAnotherSwarm(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for name, c := range map[string]struct{ isReinstalled, hasLeft bool }{
		"installer":      {isReinstalled: true},
		"has left again": {isReinstalled: true, hasLeft: true},
		"old volume":     {},
	} {
		t.Run(name, func(t *testing.T) {
			v := newFastRig(t, lab.Options{Managers: 1})
			v.Configs = v.BareConfigs()
			kit := v.Dir + "/kit.txt"
			sql := func(statement string) string {
				return strings.TrimSpace(v.Succeed("m1", "sqlite3 "+v.VolumeDir("m1", "panel")+"/db.sqlite '"+statement+"'"))
			}
			v.CreateService("panel", lab.TaskImage)
			sql("CREATE TABLE apps AS SELECT value FROM generate_series(1, 200)")
			v.SetUp("m1", "--store", v.Store(), "--new-kit", kit)
			v.Must("volume", "backup")

			v.Succeed("m1", "docker swarm leave --force")
			if c.isReinstalled {
				v.WaitFor("the volume to be removed", func() bool {
					_, code := v.Shell("m1", "docker volume rm panel")
					return code == 0
				})
			}
			v.Succeed("m1", "docker swarm init --advertise-addr "+v.Node("m1").Address.String())
			v.CreateService("panel", lab.TaskImage)
			sql("CREATE TABLE IF NOT EXISTS apps (value); INSERT INTO apps VALUES (0)")
			flags := []string{"--kit", kit, "--no-setup", "--snapshot", "latest"}
			if c.hasLeft {
				v.Succeed("m1", "docker swarm leave --force")
			} else {
				flags = append(flags, "--other-swarm")
			}

			run := e2e.RecoverRun(v.Plan("m1", flags).Token, flags)
			want := "201"
			if c.isReinstalled {
				want = "200"
				followRestoreOf(v, run, kit)
			}
			v.Must(run...)
			if got := sql("SELECT count(*) FROM apps"); got != want {
				t.Errorf("the database has %s rows, want %s", got, want)
			}
			v.WantReleased("panel", "m1")
			v.Must("volume", "backup")
		})
	}
}

// followRestoreOf wants a run that exits with 8 each time, until the restore that it prints has run.
func followRestoreOf(v *e2e.VolumeRig, run []string, kit string) {
	var command []string
	for range 2 {
		out, stderr, code := v.Try("m1", run...)
		v.Log(stderr, out)
		command = regexp.MustCompile(`swarmdr (volume restore panel .*? --kit) `).FindStringSubmatch(out + stderr)
		if code != 8 || command == nil {
			v.Fatalf("got the exit code %d, want 8 and a restore", code)
		}
	}
	v.Must(v.WithToken(append(strings.Fields(command[1]), kit)...)...)
}
