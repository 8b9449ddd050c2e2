package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

var errOtherFileSystem = errors.New("it is not on the same file system as the log")

// readTries allows for a manager that writes during the read.
const readTries = 3

func (l *Inspector) readLog(local *Local) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var end raftlog.End
	var err error
	for range readTries {
		if end, err = raftlog.ReadEnd(os.DirFS(l.o.Dir), l.end); err == nil {
			break
		}
	}
	if errors.Is(err, raftlog.ErrNotSwarmDir) || errors.Is(err, raftlog.ErrWorkerDir) {
		return err
	}
	if err != nil {
		local.addError(fmt.Errorf("read the end of the log: %v", err))
		return nil
	}
	l.end = end
	local.NodeID = end.Self.NodeID
	local.Term = end.Term
	local.Index = end.Index
	local.Commit = end.HardState.Commit
	local.LogBytes = end.Bytes
	return nil
}

// readSettings checks for a missing advertise address: dockerd then picks one at each start (moby
// daemon/cluster/swarm.go, Join).
func (l *Inspector) readSettings(local *Local) {
	data, err := textfile.Read(filepath.Join(l.o.Dir, "docker-state.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	settings := struct {
		AdvertiseAddr *string
		LocalAddr     string
	}{}
	if err == nil {
		err = json.Unmarshal(data, &settings)
	}
	if err != nil {
		local.addError(fmt.Errorf("read docker-state.json: %v", err))
		return
	}
	local.interfaceAddr = settings.LocalAddr
	local.DynamicAddr = settings.AdvertiseAddr != nil && *settings.AdvertiseAddr == ""
}

func (l *Inspector) readHold(local *Local) {
	if l.o.StateDir == "" {
		return
	}
	h, err := dockerd.ReadHold(l.o.StateDir)
	local.addError(err)
	local.Held = (*quorum.Hold)(h)
	local.OutageSince, err = dockerd.OutageSince(l.o.StateDir)
	local.addError(err)
}

const (
	fsyncWrites = 5
	fsyncBytes  = 4096
)

// fsyncProbe times durable writes. It starts no new write while one hangs.
type fsyncProbe struct {
	mu        sync.Mutex
	begin     time.Time
	running   chan timing // nil when none runs
	slowSince time.Time
}

type timing struct {
	fastest, slowest time.Duration
	err              error
}

// run times writes in dir, which must be on the same file system as beside. If ctx is done first, it
// returns the time so far.
func (p *fsyncProbe) run(ctx context.Context, dir, beside string) (fastest, slowest time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		if err := sameDevice(dir, beside); err != nil {
			return 0, 0, err
		}
		p.begin = time.Now()
		p.running = make(chan timing, 1)
		running := p.running
		go func() { running <- timeWrites(dir) }()
	}
	select {
	case t := <-p.running:
		p.running = nil
		return t.fastest, t.slowest, t.err
	case <-ctx.Done():
		waited := time.Since(p.begin)
		return waited, waited, nil
	}
}

// slowFor records the result of a check, and returns how long all checks have been slow.
func (p *fsyncProbe) slowFor(isSlow bool, now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !isSlow {
		p.slowSince = time.Time{}
		return 0
	}
	if p.slowSince.IsZero() {
		p.slowSince = now
	}
	return now.Sub(p.slowSince)
}

func sameDevice(dir, beside string) error {
	var a, b unix.Stat_t
	if err := errors.Join(unix.Stat(dir, &a), unix.Stat(beside, &b)); err != nil {
		return fmt.Errorf("time a write to %s: %v", dir, err)
	}
	if a.Dev != b.Dev {
		return fmt.Errorf("time a write to %s: %w", dir, errOtherFileSystem)
	}
	return nil
}

// timeWrites uses an unnamed file, so a crash leaves nothing.
func timeWrites(dir string) timing {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return timing{err: fmt.Errorf("time a write to %s: %v", dir, err)}
	}
	defer func() { _ = unix.Close(fd) }()
	t := timing{}
	block := make([]byte, fsyncBytes)
	for i := range fsyncWrites {
		begin := time.Now()
		_, err := unix.Pwrite(fd, block, int64(i*fsyncBytes))
		if err = errors.Join(err, unix.Fdatasync(fd)); err != nil {
			return timing{err: fmt.Errorf("time a write to %s: %v", dir, err)}
		}
		took := time.Since(begin)
		t.slowest = max(t.slowest, took)
		if i == 0 || took < t.fastest {
			t.fastest = took
		}
	}
	return t
}
