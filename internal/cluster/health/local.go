package health

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// LocalOptions configure an Inspector. Only Dir is required.
type LocalOptions struct {
	Version string // of swarmdr
	// Dir is the swarm directory. It is only read: test writes go to an unnamed file in its
	// parent.
	Dir string
	// StateDir holds swarmdr's records of holds, outages and escrows.
	StateDir string
	Status   func(ctx context.Context) (engine.Status, error)
	// Ping decides if Status times out, as it does without a leader.
	Ping func(ctx context.Context) error
	// Key returns the unlock key, or the zero key if none is configured. It is called rarely,
	// and its errors appear in reports.
	Key func(ctx context.Context) (unlock.Key, error)
	// Escrow reports whether recipients for an escrow are configured.
	Escrow func() bool
	// KeySource describes where a wrong key comes from.
	KeySource func() quorum.KeySource
	// SignerUnlisted returns Local.SignerUnlisted.
	SignerUnlisted func() bool
	// Timeout is DefaultTimeout if 0.
	Timeout time.Duration
}

// Inspector reads the state of this manager. It caches the end of the log and a successful check of
// the unlock key. It is safe for concurrent use.
type Inspector struct {
	o     LocalOptions
	mu    sync.Mutex // guards end, key, up and down
	end   raftlog.End
	key   keyCheck
	up    time.Time // when dockerd last came up
	down  bool
	fsync fsyncProbe
}

// NewInspector returns an Inspector without reading anything.
func NewInspector(o LocalOptions) *Inspector {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	return &Inspector{o: o}
}

// Inspect returns within the timeout and lists partial failures in Local.Errors. It fails only with
// raftlog.ErrNotSwarmDir or raftlog.ErrWorkerDir.
//
// The first call reads up to 64 MB of the log. Later calls read only new records.
func (l *Inspector) Inspect(ctx context.Context) (Local, error) {
	ctx, cancel := context.WithTimeout(ctx, l.o.Timeout)
	defer cancel()
	local := &Local{At: time.Now(), Version: l.o.Version}
	local.Hostname, _ = os.Hostname()
	local.Condition = readDisk(l.o.Dir)
	if err := l.readLog(local); err != nil && local.DiskError == "" { // on a failed disk, a log only seems to be missing
		return Local{}, err
	}
	l.readCertificates(local)
	l.readSettings(local)
	l.readHold(local)

	var st engine.Status
	var stErr, fsyncErr error
	var wg sync.WaitGroup
	if l.o.Status != nil {
		wg.Go(func() { st, local.Dockerd, stErr = askDockerd(ctx, l.o.Status, l.o.Ping) })
	}
	wg.Go(func() { local.FsyncMin, local.Fsync, fsyncErr = l.fsync.run(ctx, filepath.Dir(l.o.Dir), l.o.Dir) })
	wg.Go(func() { l.checkKey(ctx, local) })
	wg.Wait()
	local.setStatus(st, stErr, l.o.Status != nil)
	local.UpSince = l.upSince(local)
	local.addError(fsyncErr)
	local.FsyncSlowFor = l.fsync.slowFor(quorum.IsFsyncSlow(local.FsyncMin, local.Fsync), time.Now())
	local.SignerUnlisted = l.o.SignerUnlisted != nil && l.o.SignerUnlisted()
	local.At = time.Now()
	return *local, nil
}

// upSince returns zero if dockerd has run since the first inspection.
func (l *Inspector) upSince(local *Local) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case local.plannedOutage():
		l.down = true
	case local.State == "" && local.Dockerd == reach.DockerdUp: // without a leader, the status is sometimes slow
	case local.State != string(engine.StateActive):
		l.down = true
	case l.down:
		l.down = false
		l.up = time.Now()
	}
	return l.up
}

func (local *Local) setStatus(st engine.Status, err error, queried bool) {
	switch {
	case !queried:
	case err != nil:
		local.StateError = err.Error()
	default:
		local.State = string(st.State)
		local.StateError = st.Error
		local.Engine = st.Version
		if st.Hostname != "" {
			local.Hostname = st.Hostname
		}
	}
}

func (local *Local) addError(err error) {
	if err != nil {
		local.Errors = append(local.Errors, err.Error())
	}
}
