package dockerd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// The guard is the last resort: it tries for ten minutes.
const (
	guardTries    = 60
	guardInterval = 10 * time.Second
)

// RunGuard is the main function of the guard process. It waits for the process that stopped dockerd to
// exit, and starts dockerd if that process did not. With once, it does not retry.
//
// If ctx is done, as when the host shuts down, the record stays, so that the next run or the agent
// starts dockerd. A start that has begun is completed.
func (o *Outage) RunGuard(ctx context.Context, once bool) error {
	for try := 1; ; try++ {
		restarted, err := o.RestartAfterCrash(ctx, true)
		if restarted {
			o.Notice.printf("the process that stopped dockerd was killed, so dockerd was started again")
		}
		if err == nil || once || try == guardTries || ctx.Err() != nil {
			return err
		}
		o.Notice.printf("start dockerd again, attempt %d: %v", try, err)
		if await.Sleep(ctx, guardInterval) != nil {
			return err
		}
	}
}

// StartGuard starts argv so that it outlives this process: in a transient unit if systemd runs
// dockerd, and otherwise in a session of its own. Every user can read the variables in public, so they
// must contain no secret.
func (o *Outage) StartGuard(ctx context.Context, argv, public []string) error {
	if systemd, ok := o.Control.(*Systemd); ok {
		return o.startGuardUnit(ctx, systemd, argv, public)
	}
	return startDetached(argv, filepath.Join(o.StateDir, "guard.log"))
}

// startGuardUnit gives the guard the environment and the directory of this process: the
// unlock key command may need them. The environment goes through a file in memory.
func (o *Outage) startGuardUnit(ctx context.Context, systemd *Systemd, argv, public []string) error {
	dir, _ := os.Getwd() // if it is gone, nothing needs it
	all, err := ExportEnvironment(append([]string{"PWD=" + dir}, public...)...)
	if err != nil {
		return err
	}
	defer all.Close()
	refused := systemd.RunTransient(ctx, guardUnit(), append(slices.Clone(argv), "--in-unit"), public, all)
	if refused == nil {
		return nil
	}
	// A security policy may forbid the bus to pass files. That must not stop a recovery.
	if err := systemd.RunTransient(ctx, guardUnit(), argv, public, nil); err != nil {
		return err
	}
	o.Notice.printf("warning: if this run is killed, the unlock key command gets only PATH and HOME: %v", refused)
	return nil
}

// guardUnit returns a new name for each stop: the guard of the previous stop runs as
// long as this process.
func guardUnit() string {
	return fmt.Sprintf("swarmdr-guard-%d-%d.service", os.Getpid(), time.Now().UnixNano())
}

// startDetached starts a process in its own session, so that it outlives this one.
func startDetached(argv []string, logFile string) error {
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}
