package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func (r *runner) runJob(ctx context.Context, j job) error {
	done := r.history.done(j)
	if len(done) == len(j.tests) {
		return nil
	}
	began := time.Now()
	logs := filepath.Join(r.results, began.UTC().Format("0102-150405-")+r.scratch.id, j.Pass+"-"+filepath.Base(j.Package))
	rec := &recorder{job: j, source: r.checkout.source, logs: logs, add: r.add, out: r.out, running: map[string]*progress{}}
	if err := rec.follow(ctx, r.goTest(ctx, j, done)); err != nil {
		return err
	}
	fmt.Fprintf(r.out, "%s: %s (%v)\n", j.name(""), summarize(r.history, j).totals(), time.Since(began).Round(time.Second))
	return nil
}

// add checks the checkout for each result, because tests read documents and build programs long after their package has started.
func (r *runner) add(res result) error {
	if err := r.checkout.refuseChanged(); err != nil {
		return err
	}
	return r.history.add(res)
}

// usesCurrentRestic gives the second pass of a package the restic that its first pass lacks.
func (o options) usesCurrentRestic(j job) bool {
	prefersCurrent := slices.Contains(strings.Fields(o.currentResticPackages), j.Package)
	if j.Pass == resticPass {
		return !prefersCurrent
	}
	return prefersCurrent
}

func (r *runner) goTest(ctx context.Context, j job, done []string) *exec.Cmd {
	env := append(os.Environ(), "TMPDIR="+r.scratch.dir, tier.RunVariable+"="+r.scratch.id)
	parallel := r.parallel
	if j.Pass == resticPass {
		env = append(env, tier.Variable+"=")
	}
	if j.Pass == resticPass || j.runsAlone() {
		parallel = min(parallel, 3) // as in make test
	}
	if r.usesCurrentRestic(j) {
		env = append(env, "PATH="+r.resticDir+":"+os.Getenv("PATH"))
	}
	cmd := isolated(ctx, r.goCommand, "test", "-json", "-vet=off", "-count=1", fmt.Sprint("-parallel=", parallel),
		"-timeout="+r.timeout.String(), "-run="+r.only, "-skip=^("+strings.Join(done, "|")+")$", j.Package)
	cmd.Env = env
	return cmd
}

// initScript is the first process of a PID namespace, and reaps orphans. When it exits, the kernel kills all other
// processes, which releases the mounts. In cgroup v1, a paused container cannot be killed until it is thawed.
const initScript = `mount -t proc proc /proc || exit
thaw() {
	for group in $(sed -n 's/^[0-9]*:freezer://p' /proc/[0-9]*/cgroup); do
		echo THAWED >"/sys/fs/cgroup/freezer$group/freezer.state"
	done
}
trap 'thaw 2>/dev/null' EXIT
trap 'exit 1' TERM
env --default-signal=INT,QUIT "$@" &
wait $!`

// isolated returns a command with its own PID and mount namespaces.
func isolated(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", initScript, "sh"}, args...)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID,
		Unshareflags: syscall.CLONE_NEWNS,
		Pdeathsig:    syscall.SIGTERM,
		Setsid:       true, // otherwise Ctrl-C would make tests fail
	}
	return cmd
}
