package backups_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestKillBackupSteps kills hot and cold backups to a directory and to a real S3 server in every step.
// make matrix kills each step at several points. Other tiers only sample the steps of the slow cold
// backups.
func TestKillBackupSteps(t *testing.T) {
	tier.Need(t, tier.E2E)
	k := newKillRig(t)
	t.Run("hot to file", func(t *testing.T) { k.with(t).killEverywhere("hot", k.Store()) })
	t.Run("hot to s3", func(t *testing.T) { k.with(t).killEverywhere("hot", k.URL) })
	t.Run("cold to s3", func(t *testing.T) { k.with(t).killEverywhere("cold", k.URL) })
	t.Run("cold to file", func(t *testing.T) {
		tier.Need(t, tier.Matrix) // TestBackup/killed takes a sample
		k.with(t).killEverywhere("cold", k.Store())
	})
}

// killRig is a swarm with one manager, a state that takes some time to store,
// and a bucket.
type killRig struct {
	*e2e.Bucket
	server *s3test.Server
}

func newKillRig(t *testing.T) *killRig {
	t.Helper()
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	k := &killRig{&e2e.Bucket{Fixture: f, Config: filepath.Join(f.Dir, "config.yaml")}, s3test.MinIO(t)}
	k.URL = "s3://" + k.server.LockBucket(t) + "/swarm"
	config, err := os.ReadFile(k.Node("m1").ConfigFile())
	k.Check(err)
	k.Write(k.Config, fmt.Sprintf("%srecipients: [%s]\nstores:\n- url: %s\n  endpoint: %s\n  credentials_file: %s\n"+
		"  lock_mode: governance\n  lock_for: 1h\n  part_size: 5MiB\n  upload_limit: 10MiB\n",
		config, k.Recipient, k.URL, k.server.Endpoint, k.server.CredentialsFile))
	bulk(k.Bucket.Fixture, 12<<20)
	return k
}

func (k *killRig) with(t *testing.T) *killRig {
	b := *k.Bucket
	b.Fixture = b.Fixture.With(t)
	return &killRig{&b, k.server}
}

// killEverywhere kills a series of runs, each a little later. After each kill it checks the leftovers
// and lets a run complete.
func (k *killRig) killEverywhere(mode, url string) {
	args := []string{"backup", "-v", "-o", "json", "--mode", mode, "--allow-outage", "--store", url}
	stored := []string{k.pass(args)}
	steps := k.watch(args, func(int) {}, nil)
	for i, step := range steps {
		for _, part := range killParts(mode, i, len(steps)) {
			after := time.Duration(float64(step.length) * part)
			k.killIn(args, i, after)
			k.wantSound(url)
			stored = append(stored, k.pass(args))
			k.wantAll(url, stored)
		}
	}
	k.wantClean(url)
}

// killParts returns when to kill a step, as fractions of its duration. The last step is the upload.
func killParts(mode string, step, steps int) []float64 {
	switch {
	case e2e.InMatrix() && mode == "hot":
		return []float64{0, 0.3, 0.6, 0.9}
	case e2e.InMatrix():
		return []float64{0.1, 0.7}
	case mode == "cold" && step%3 != 2:
		return nil
	case step == steps-1:
		return []float64{0.3, 0.8}
	}
	return []float64{0.5}
}

// step is a progress line and how long it was before the next.
type step struct {
	text   string
	length time.Duration
}

func (k *killRig) command(args []string) *exec.Cmd {
	c := exec.CommandContext(k.Context(), e2e.Exe, args...)
	c.Env = append(os.Environ(), "SWARMDR_CONFIG="+k.Config, "DOCKER_HOST="+k.Node("m1").DockerHost())
	return c
}

// pass runs an undisturbed backup and returns its name.
func (k *killRig) pass(args []string) string {
	k.Helper()
	var d delivery
	out, _ := swarmdr(k.Bucket, 0, args...)
	k.Decode(out, &d)
	if d.Spooled {
		k.Errorf("kept in the spool: %+v", d)
	}
	return d.Name
}

// watch runs a backup and calls begun with the number of each step as it begins.
func (k *killRig) watch(args []string, begun func(int), started func(*exec.Cmd)) []step {
	k.Helper()
	cmd := k.command(args)
	stderr, err := cmd.StderrPipe()
	k.Check(err)
	k.Check(cmd.Start())
	if started != nil {
		started(cmd)
	}
	steps := readSteps(stderr, begun)
	if err := cmd.Wait(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		k.Fatal(err)
	}
	return steps
}

func readSteps(stderr io.Reader, begun func(int)) []step {
	var steps []step
	last := time.Now()
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		_, text, ok := strings.Cut(lines.Text(), "level=INFO msg=")
		if !ok {
			continue
		}
		if len(steps) > 0 {
			steps[len(steps)-1].length = time.Since(last)
		}
		last = time.Now()
		steps = append(steps, step{text: text})
		begun(len(steps) - 1)
	}
	if len(steps) > 0 {
		steps[len(steps)-1].length = time.Since(last)
	}
	return steps
}

// killIn kills a backup at the given delay after the given step begins.
func (k *killRig) killIn(args []string, at int, after time.Duration) {
	k.Helper()
	var run *exec.Cmd
	steps := k.watch(args, func(i int) {
		if i == at {
			time.Sleep(after)
			if err := run.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
				k.Errorf("kill: %v", err)
			}
		}
	}, func(cmd *exec.Cmd) { run = cmd })
	if len(steps) <= at {
		k.Fatalf("no step %d: %v", at, steps)
	}
	k.Logf("killed %v after %s: %v", after.Round(time.Millisecond), steps[at].text, run.ProcessState)
}
