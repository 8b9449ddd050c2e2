package e2e

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// volumeRig is a lab whose commands run on m1. Its methods fail if a command prints a password.
type volumeRig struct {
	*fixture
	configs map[string]string // as the lab wrote them
}

func newVolumeRig(t *testing.T, o lab.Options) *volumeRig {
	t.Helper()
	return volumeRigOf(newFixture(t, o))
}

func volumeRigOf(f *fixture) *volumeRig {
	tier.NeedCommands(f.T, "restic")
	v := &volumeRig{f, map[string]string{}}
	for _, n := range v.lab.Nodes() {
		v.configs[n.Name] = v.read(n.ConfigFile())
	}
	return v
}

// part runs a subtest, and then removes its services.
func (v *volumeRig) part(name string, test func(*volumeRig)) {
	v.Run(name, func(t *testing.T) {
		v := &volumeRig{v.with(t), v.configs}
		defer v.shell("m1", "docker service ls --quiet | xargs -r docker service rm")
		test(v)
	})
}

// configure gives every node the fixture's store, further stores, and more lines of YAML.
func (v *volumeRig) configure(more string, stores ...string) {
	for name, base := range v.configs {
		text := fmt.Sprintf("%sstores: [%s]\n%s\n", base, strings.Join(append([]string{v.store()}, stores...), ", "), more)
		if name == "m1" {
			text += fmt.Sprintf("recipients: [%s]\n", v.recipient)
		}
		v.write(v.node(name).ConfigFile(), text)
	}
}

// shellImage has the dash, bash, cat and sleep of this machine. As in Debian's images, sh lacks pipefail.
const shellImage = "--stop-signal KILL swarmdr/shell:1 sleep infinity"

func (v *volumeRig) importShellImage() {
	v.succeed("m1", `p="/bin/sh /bin/bash /bin/cat /bin/sleep"; tar -ch $p $(ldd $p | grep -o '/[^ ]*\.so[^ ]*' | sort -u) | docker import - swarmdr/shell:1`)
}

// createService requests backups, and mounts a volume with the service's name. flags end with the image.
func (v *volumeRig) createService(name, flags string) {
	v.Helper()
	v.createBare(name, fmt.Sprintf("--mount src=%s,dst=/data %s", name, flags))
}

func (v *volumeRig) createBare(name, flags string) {
	v.Helper()
	v.succeed("m1", "docker service create --detach --no-resolve-image --label swarmdr.backup=true --name "+name+" "+flags)
	v.waitFor("a task of "+name, func() bool { return len(v.runningOn(name)) > 0 })
}

func (v *volumeRig) runningOn(service string) []string {
	return slices.Sorted(slices.Values((&application{fixture: v.fixture}).taskNodes("m1", service)))
}

func (v *volumeRig) volumeDir(node, name string) string {
	return filepath.Join(v.node(node).DataRoot(), "volumes", name, "_data")
}

// fill writes files with every kind of metadata, and returns listFiles. The attributes are in the
// namespace "trusted", because an older tmpfs has no other.
func (v *volumeRig) fill(dir string) map[string]string {
	v.Helper()
	v.succeed("m1", "cd "+dir+` && mkdir -p sub/empty && head -c 300000 /dev/urandom >sub/random && echo `+rand.Text()+` >program && : >'no bytes' &&
		ln -f sub/random hard && ln -sfn sub/random link && ln -sfn /nowhere dangling &&
		chown -h 1001:1002 program link sub && chown 70:71 . && chmod 4751 program && chmod 1777 sub/empty && chmod 2750 .`)
	for _, name := range []string{".", "sub", "program"} {
		v.check(unix.Setxattr(filepath.Join(dir, name), "trusted.swarmdr", []byte(name), 0))
	}
	return v.listFiles(dir)
}

// listFiles describes each file below dir, apart from the directory "busy".
func (v *volumeRig) listFiles(dir string) map[string]string {
	v.Helper()
	all := map[string]string{}
	v.check(filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if filepath.Base(path) == "busy" {
			return filepath.SkipDir
		} else if err != nil {
			return err
		}
		st, value := info.Sys().(*syscall.Stat_t), make([]byte, 100)
		n, _ := unix.Lgetxattr(path, "trusted.swarmdr", value)
		target, _ := os.Readlink(path)
		text := fmt.Sprintf("%v %d:%d attribute=%s target=%s", info.Mode(), st.Uid, st.Gid, value[:max(n, 0)], target)
		if info.Mode().IsRegular() {
			text += fmt.Sprintf(" links=%d %d %.8x", st.Nlink, info.ModTime().UnixNano(), sha256.Sum256([]byte(v.read(path))))
		}
		all[strings.TrimPrefix(path, dir)] = text
		return nil
	}))
	return all
}

func (v *volumeRig) wantFiles(dir string, want map[string]string) {
	v.Helper()
	if diff := cmp.Diff(want, v.listFiles(dir)); diff != "" {
		v.Errorf("the files in %s differ:\n%s", dir, diff)
	}
}

func (v *volumeRig) empty(dir string) { v.succeed("m1", "find "+dir+" -mindepth 1 -delete") }

func (v *volumeRig) holdOf(service string) (workload.Hold, bool) {
	v.Helper()
	c, err := engine.Connect(v.node("m1").DockerHost(), engine.Options{})
	v.check(err)
	defer c.Close()
	hold, held, err := c.Hold(v.Context(), service)
	v.check(err)
	return hold, held
}

// wantReleased also checks on which nodes the service runs.
func (v *volumeRig) wantReleased(service string, nodes ...string) {
	v.Helper()
	if hold, held := v.holdOf(service); held {
		v.Errorf("service %s is held: %+v", service, hold)
	}
	if got := v.runningOn(service); !slices.Equal(got, nodes) {
		v.Errorf("service %s runs on %v, want %v", service, got, nodes)
	}
}

// backups returns the records of a service, the newest first.
func (v *volumeRig) backups(service string) []volumes.Backup {
	v.Helper()
	var list struct{ Backups []volumes.Backup }
	v.decode(v.must("volume", "list", "-o", "json"), &list)
	return slices.DeleteFunc(list.Backups, func(b volumes.Backup) bool { return b.Service != service })
}

func (v *volumeRig) wantBackups(service string, count int) {
	v.Helper()
	if got := len(v.backups(service)); got != count {
		v.Errorf("service %s has %d backups, want %d", service, got, count)
	}
}

// wantNoPassword looks for the passwords of the repositories, and for the canary.
func (v *volumeRig) wantNoPassword(text string) {
	v.Helper()
	v.wantNo(text)
	v.wantNoResticPassword(text)
}

func (v *volumeRig) wantNoResticPassword(text string) {
	v.Helper()
	for _, n := range v.lab.Nodes() {
		key, err := os.ReadFile(filepath.Join(v.loadConfig(n.ConfigFile()).StateDir, "volume.key"))
		if err == nil && strings.Contains(text, strings.TrimSpace(string(key))) {
			v.Errorf("the password of %s's repository is exposed", n.Name)
		}
	}
}

func (v *volumeRig) must(args ...string) string {
	v.Helper()
	out, stderr, code := v.try("m1", args...)
	v.wantNoPassword(out + stderr)
	if code != 0 {
		v.Fatalf("swarmdr %s: exit %d\n%s%s", strings.Join(args, " "), code, out, stderr)
	}
	v.Logf("swarmdr %s\n%s%.600s", strings.Join(args, " "), stderr, out)
	return out
}

// fails wants an exit code other than 0, and these words in the output, which it returns.
func (v *volumeRig) fails(words string, args ...string) string {
	v.Helper()
	out, stderr, code := v.try("m1", args...)
	v.wantNoPassword(out + stderr)
	if code == 0 || !strings.Contains(out+stderr, words) {
		v.Errorf("swarmdr %s: exit %d, want a failure with %q", strings.Join(args, " "), code, words)
	}
	v.Logf("swarmdr %s: exit %d\n%s%s", strings.Join(args, " "), code, stderr, out)
	return out + stderr
}

func (v *volumeRig) restoreArgs(service string, flags ...string) []string {
	return append([]string{"volume", "restore", service, "--identity", v.identity(), "--wait", "40s"}, flags...)
}

// confirmed returns the arguments of a restore, with the token that it asks for.
func (v *volumeRig) confirmed(service string, flags ...string) []string {
	v.Helper()
	args := v.restoreArgs(service, flags...)
	out := v.fails("needs a confirmation", args...)
	_, rest, found := strings.Cut(out, " --confirm ")
	if !found {
		v.FailNow()
	}
	return append(args, "--confirm", strings.Fields(rest)[0])
}

// nodeProcesses returns the `volume node` processes of m1, and those among them that guard a pause.
// It also looks for passwords in the arguments of all processes.
func (v *volumeRig) nodeProcesses() (workers, guards []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		data, _ := os.ReadFile(file) // the process may have exited
		args := strings.ReplaceAll(string(data), "\x00", " ")
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		switch {
		case strings.Contains(args, "restic"):
			v.wantNoResticPassword(args)
		case !strings.HasPrefix(args, exe+" volume node --host "+v.node("m1").DockerHost()):
		case strings.Contains(args, "--guard"):
			guards = append(guards, pid)
		default:
			v.wantNoPassword(args)
			workers = append(workers, pid)
		}
	}
	return workers, guards
}

// victim names the processes that killAt kills.
type victim string

const (
	theCommand victim = "the command"
	theNode    victim = "the node"
	everything victim = "the command, the node and its guard"
)

// killAt runs a command, sends SIGKILL when it reports a step, and waits until its node process has exited.
func (v *volumeRig) killAt(step string, who victim, args ...string) {
	v.Helper()
	v.killWhen(step, func() bool { return true }, who, args...)
}

// killWhen is like killAt, but kills the node only when ready returns true.
func (v *volumeRig) killWhen(step string, ready func() bool, who victim, args ...string) {
	v.Helper()
	killed := false
	var restorer *os.Process // found early, because the steps after the download are shorter than the search
	said, err := v.runWatching("m1", args, func(line string, command *os.Process) {
		if who == theNode && !killed && (strings.Contains(line, "restoring volume") || strings.Contains(line, "waiting: container")) {
			if workers, _ := v.nodeProcesses(); len(workers) > 0 {
				restorer, _ = os.FindProcess(workers[0]) // it never fails on Linux
			}
		}
		if killed || !strings.Contains(line, step) {
			return
		}
		killed = true
		if restorer != nil {
			v.check(restorer.Signal(syscall.SIGSTOP))
		}
		if who == theCommand {
			v.check(command.Kill())
		}
		workers, guards := v.nodeProcesses()
		require.Poll(v.T, time.Millisecond, time.Millisecond, "the condition for the kill", ready)
		if who == everything { // if it died first, the node would clean up; otherwise its next request would
			v.check(command.Signal(syscall.SIGSTOP))
			defer func() { v.check(command.Kill()) }()
		}
		for _, pid := range map[victim][]int{theNode: workers, everything: append(guards, workers...)}[who] {
			if err := syscall.Kill(pid, syscall.SIGKILL); !errors.Is(err, syscall.ESRCH) { // the guard of an earlier pause may have exited
				v.check(err)
			}
		}
	})
	v.wantNoPassword(said)
	if !killed || err == nil {
		v.Fatalf("%s was not killed at %q: %v\n%s", who, step, err, said)
	}
	v.Logf("killed %s at %q:\n%s", who, step, said)
	v.waitFor("the node process to exit", func() bool { workers, _ := v.nodeProcesses(); return len(workers) == 0 })
}

// hostDir returns a directory for bind mounts. TempDir may be below /dev, where no path counts as data.
func (v *volumeRig) hostDir() string {
	dir, err := os.MkdirTemp("/var/tmp", "swarmdr-test-")
	v.check(err)
	v.Cleanup(func() { v.check(os.RemoveAll(dir)) })
	return dir
}

// createKit sets up m1 without an agent, and writes kit.txt.
func (v *volumeRig) createKit() {
	v.must("setup", "--no-agent")
	v.must("kit", "create", "--identity", v.identity(), "--out", v.dir+"/kit.txt")
}
