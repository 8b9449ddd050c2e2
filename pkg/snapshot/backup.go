package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Engine is the daemon whose swarm directory is copied.
type Engine interface {
	// Stop returns when the daemon is down. If that would cost the swarm its
	// quorum, it refuses and stops nothing. The daemon comes up again even if this
	// process is killed before Start.
	Stop(ctx context.Context) error
	// Start returns when the daemon is up, unlocked and a reachable manager again.
	// After a failed Stop it does what is left to do.
	Start(ctx context.Context) error
}

var (
	// ErrEngineDown is in the error's tree when Backup could not bring the
	// engine up again.
	ErrEngineDown = errors.New("dockerd did not restart")
	// ErrReadBack is returned by Backup when the store gave back other bytes
	// than it was given.
	ErrReadBack = errors.New("the data read back from the store differs from what was written")
	// ErrStore is in the error's tree when Backup could not use the store.
	ErrStore = errors.New("store")
)

// BackupOptions say what to back up, how and where to. Optional are Engine for a
// hot copy, Key for a manager without autolock, ReadKey, Identify, Hostname, EngineVer and
// Progress.
type BackupOptions struct {
	Dir        string // the swarm directory
	ScratchDir string // holds the staged copy, in a file without a name
	Mode       Mode
	Engine     Engine // Cold only
	Key        unlock.Key
	// ReadKey returns the current unlock key. Backup calls it when Key does not
	// open the node key: the swarm may have rotated it.
	ReadKey func(context.Context) (unlock.Key, error)
	// Mark writes to the swarm before a hot capture. The capture must then contain
	// that write.
	Mark func(context.Context) (WriteBarrier, error)
	// Identify sets Timeline and Committed in the manifest. Use delta.History.Identify: the
	// default notices only the forks that package recover has made.
	Identify   func(context.Context, *VerifiedDir, *Manifest) error
	Store      Store
	Recipients *Recipients
	Signer     string
	Tool       string
	Hostname   string
	EngineVer  string
	Progress   func(step string)
}

// check finds mistakes that would otherwise show only after the engine was
// stopped.
func (o BackupOptions) check() error {
	if o.Mode != Hot && o.Mode != Cold {
		return fmt.Errorf("unknown mode %q", o.Mode)
	}
	if o.Mode == Cold && o.Engine == nil {
		return errors.New("a cold copy needs an engine to stop")
	}
	if err := o.Recipients.check(); err != nil {
		return err
	}
	_, err := parseSigner(o.Signer)
	return err
}

// Backup takes one snapshot and returns its manifest. When it returns nil the
// snapshot was decrypted, replayed, stored and read back, and the engine is up.
// On any error nothing is left in the store, and the engine is up unless
// ErrEngineDown is in the error's tree.
func Backup(ctx context.Context, o BackupOptions) (*Manifest, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if o.Identify == nil {
		o.Identify = identifyByLabel
	}
	begin := time.Now()
	if err := o.Store.Ready(ctx); err != nil {
		return nil, storeError(o.Store, err)
	}
	if err := precheck(ctx, &o); err != nil {
		return nil, err
	}
	scratch, err := durable.Scratch(o.ScratchDir)
	if err != nil {
		return nil, err
	}
	defer scratch.Close()
	m := &Manifest{
		Format: FormatVersion, Created: time.Now().UTC().Truncate(time.Millisecond),
		Tool: o.Tool, Mode: o.Mode, Hostname: o.Hostname, Engine: o.EngineVer, Recipients: o.Recipients.Names(),
	}
	c := &capture{BackupOptions: &o, m: m, begin: begin, scratch: scratch}
	if o.Mode == Hot {
		err = c.hot(ctx)
	} else {
		err = c.cold(ctx)
	}
	if err != nil {
		return nil, err
	}
	return m, nil
}

// precheck refuses a directory that cannot be copied or verified.
func precheck(ctx context.Context, o *BackupOptions) error {
	if _, err := listDir(o.Dir, o.Mode); err != nil {
		return err
	}
	if err := o.awaitKey(ctx); err != nil {
		return err
	}
	return checkSpace(o.Dir, o.Mode, o.ScratchDir)
}
