package backups_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// trapLab is a manager that backs up to a real bucket. It keeps the output of all commands.
type trapLab struct {
	*e2e.Bucket
	said *strings.Builder
	ids  []string // of the secrets that were acknowledged
}

func (l trapLab) with(t *testing.T) trapLab {
	b := *l.Bucket
	b.Fixture = l.Fixture.With(t)
	l.Bucket = &b
	return l
}

func (l trapLab) say(code int, args ...string) string {
	l.Helper()
	out, stderr := swarmdr(l.Bucket, code, append([]string{"-v"}, args...)...)
	l.said.WriteString(out + stderr)
	return out + stderr
}

// TestTraps covers ways in which other tools have lost backups. The cases that need no dockerd are in
// pkg/snapshot and internal/store/s3.
func TestTraps(t *testing.T) {
	tier.Need(t, tier.E2E)
	l := trapLab{Bucket: e2e.NewBucket(t), said: &strings.Builder{}}
	l.ids = l.Secrets("m1", "secret", 3)
	commandLines := watchCommandLines(t)
	t.Run("Trap12AutolockedEngineStaysLocked", func(t *testing.T) { l.with(t).testComesUpUnlocked() })
	t.Run("Trap10TwoAtOnce", func(t *testing.T) { l.with(t).testTwoAtOnce() })
	t.Run("Trap09ToolDiesWhileTheEngineIsStopped", func(t *testing.T) { l.with(t).testToolDies() })
	then := l.UnlockKey()
	t.Run("Trap03UnlockKeyRotatedSinceTheBackup", func(t *testing.T) { l.with(t).testKeyRotated() })
	t.Run("Trap15StoreIsReachedWithoutTheSwarm", func(t *testing.T) { l.with(t).testSwarmGone(then) })
	lines := commandLines()
	t.Run("Trap16SecretsInCommandLinesAndOutput", func(t *testing.T) { l.with(t).testSecrets(then, lines) })
}

// labDo stops or starts dockerd from another process. A lab discards OS threads, and the S3 server
// would exit with the thread that started it.
func (l trapLab) labDo(verb string) {
	l.Helper()
	l.say(0, "lab", verb, "--dir", l.Lab.Dir(), "m1")
}

func (l trapLab) state() string { return l.Lab.List(l.Context())[0].State }

func (l trapLab) wantState(want string) {
	l.Helper()
	if got := l.state(); got != want {
		l.Errorf("the manager is %s, want %s", got, want)
	}
}

func (l trapLab) cold() []string {
	return []string{"backup", "--mode", "cold", "--allow-outage", "-r", l.Recipient}
}

// The documented cold backup leaves a dockerd that responds to `docker info` but is locked
// (trifo13/mcr-swarm-backup).
func (l trapLab) testComesUpUnlocked() {
	l.labDo("stop")
	l.labDo("start")
	l.WaitFor("a bare restart leaves it locked", func() bool { return l.state() == "locked" })
	l.say(0, "key", "unlock")
	l.say(0, l.cold()...)
	l.wantState("active")
	l.WantSecrets("m1", l.ids)
}

// startCold returns when dockerd is about to be stopped.
func (l trapLab) startCold() *exec.Cmd {
	l.Helper()
	cmd := exec.CommandContext(l.Context(), e2e.Exe, l.cold()...)
	cmd.Env = append(os.Environ(), "SWARMDR_CONFIG="+l.Config, "DOCKER_HOST="+l.Node("m1").DockerHost())
	l.Check(cmd.Start())
	l.Soon("the engine is about to be stopped", func() bool {
		_, err := os.Stat(l.Record("m1"))
		return err == nil
	})
	return cmd
}

func (l trapLab) testTwoAtOnce() {
	first := l.startCold()
	l.Check(first.Process.Signal(syscall.SIGSTOP)) // the backup may finish within a second
	if said := l.say(3, "backup", "--mode", "hot"); !strings.Contains(said, "another swarmdr process is working on this manager") {
		l.Errorf("the second said\n%s", said)
	}
	l.Check(first.Process.Signal(syscall.SIGCONT))
	if err := first.Wait(); err != nil {
		l.Errorf("the first: %v", err)
	}
	l.wantState("active")
	l.wantCount(2)
}

// wantCount counts the snapshots in the bucket, and verifies each.
func (l trapLab) wantCount(want int) {
	l.Helper()
	if n := strings.Count(l.say(0, "snapshot", "list", "-o", "json", "--store", l.URL), `"name"`); n != want {
		l.Errorf("%d snapshots in the bucket, want %d", n, want)
	}
	l.say(0, "snapshot", "verify", "--all", "-i", l.Identity(), "--store", l.URL)
}

// SIGKILL, as from the OOM killer, between stop and start.
func (l trapLab) testToolDies() {
	release := l.BlockStart("m1")
	cmd := l.startCold()
	l.AwaitStopped("m1")
	l.Check(cmd.Process.Kill())
	release()
	if err := cmd.Wait(); err == nil {
		l.Error("the backup was not killed")
	}
	l.WaitFor("the engine comes up without a person", func() bool {
		_, err := os.Stat(l.Record("m1"))
		return errors.Is(err, fs.ErrNotExist)
	})
	l.wantState("active")
	l.WantSecrets("m1", l.ids)
	l.wantCount(2)
}

func (l trapLab) testKeyRotated() {
	l.say(0, "key", "rotate", "-r", l.Recipient, "--out", filepath.Join(l.Dir, "new.key"))
	now := l.readText(filepath.Join(l.Dir, "new.key"))
	flags := []string{"snapshot", "verify", "latest", "-i", l.Identity(), "--store", l.URL, "--unlock-key-file"}
	if said := l.say(4, append(flags, filepath.Join(l.Dir, "new.key"))...); !strings.Contains(said, "needs the unlock key SHA256:") || strings.Contains(said, now) {
		l.Errorf("with the key of today it said\n%s", said)
	}
	l.say(0, append(flags, l.Lab.UnlockKeyFile())...)
}

func (l trapLab) readText(path string) string {
	l.Helper()
	text, err := os.ReadFile(path)
	l.Check(err)
	return strings.TrimSpace(string(text))
}

// A configuration that is kept in the cluster is lost with it, as k3s notes of its Secret. Here
// dockerd is down, and its directory and swarmdr's are gone. Only the environment, the identity and
// the backup's unlock key are left.
func (l trapLab) testSwarmGone(then string) {
	l.Check(l.Lab.Kill("m1"))
	swarm := l.Node("m1").SwarmDir()
	l.Check(os.RemoveAll(swarm))
	l.Check(os.RemoveAll(filepath.Join(l.Node("m1").Dir(), "swarmdr")))
	nothing, key := filepath.Join(l.Dir, "nothing.yaml"), filepath.Join(l.Dir, "then.key")
	l.Write(nothing, "state_dir: "+filepath.Join(l.Dir, "state")+"\nhost: unix:///nowhere.sock\n")
	l.Write(key, then+"\n")

	fetch := exec.CommandContext(l.Context(), e2e.Exe, "snapshot", "fetch", "latest", "--store", l.URL, "-i", l.Identity(), "--unlock-key-file", key, "--out", swarm)
	fetch.Env = append(os.Environ(), "SWARMDR_CONFIG="+nothing, "AWS_REGION=us-east-1",
		"AWS_ENDPOINT_URL="+l.Configured("endpoint"), "AWS_SHARED_CREDENTIALS_FILE="+l.Configured("credentials_file"))
	out, err := fetch.CombinedOutput()
	l.said.Write(out)
	if err != nil {
		l.Fatalf("fetch: %v\n%s", err, out)
	}
	l.labDo("start")
	l.say(0, "key", "unlock", "--unlock-key-file", key)
	l.WaitFor("it leads", func() bool {
		_, err := l.Secret("m1", "after")
		return err == nil
	})
	l.WantSecrets("m1", l.ids)
}

// The keys of the swarm, the bucket and the recipient must not leak, nor may the data of a secret.
func (l trapLab) testSecrets(then, commandLines string) {
	credentials := regexp.MustCompile(`(?m)^aws_secret_access_key = (.+)$`).FindStringSubmatch(l.readText(l.Configured("credentials_file")))
	if credentials == nil {
		l.Fatal("no secret key of the bucket")
	}
	swarm, err := l.Client("m1").SwarmInspect(l.Context(), client.SwarmInspectOptions{})
	l.Check(err)
	identity := regexp.MustCompile(`AGE-SECRET-KEY-\S+`).FindString(l.readText(l.Identity()))
	for what, secret := range map[string]string{
		"the unlock key": then, "the new unlock key": l.readText(filepath.Join(l.Dir, "new.key")), "the secret key of the bucket": credentials[1],
		"the identity": identity, "a join token": swarm.Swarm.JoinTokens.Manager, "the content of a secret": e2e.Canary + "secret-1",
	} {
		if len(secret) < 10 {
			l.Fatalf("%s is %d bytes", what, len(secret))
		}
		for where, text := range map[string]string{"output": l.said.String(), "a command line": commandLines} {
			if strings.Contains(text, secret) || len(text) < 1000 {
				l.Errorf("%s is in %s of %d bytes", what, where, len(text))
			}
		}
	}
}

// watchCommandLines collects the command lines of all processes until the returned function is called.
// It polls often, because a command may finish within 20 ms, and skips long-running processes.
func watchCommandLines(t *testing.T) func() string {
	t.Helper()
	seen, looks, done := map[string]bool{}, map[string]int{}, make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			names, _ := filepath.Glob("/proc/[0-9]*/cmdline")
			for _, name := range names {
				looks[name]++
				if looks[name] > 50 {
					continue
				}
				if line, err := os.ReadFile(name); err == nil {
					seen[string(line)] = true
				}
			}
			select {
			case <-done:
				return
			case <-time.After(2 * time.Millisecond):
			}
		}
	})
	return func() string {
		close(done)
		wg.Wait()
		all := ""
		for line := range seen {
			all += line + "\n"
		}
		if !strings.Contains(all, e2e.Exe+"\x00") { // on a busy machine any one run may be missed
			t.Error("not even the command under test was seen")
		}
		return all
	}
}
