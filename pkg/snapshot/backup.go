package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Engine controls the dockerd whose swarm directory is copied.
type Engine interface {
	// Stop returns when dockerd has stopped. If the swarm would lose its quorum, Stop fails and stops
	// nothing. dockerd restarts even if this process is killed before Start.
	Stop(ctx context.Context) error
	// Start returns when dockerd is running, unlocked and a reachable manager again. After a failed
	// Stop, it performs only the steps that are still needed.
	Start(ctx context.Context) error
}

var (
	// ErrEngineDown is in the error's tree when Backup could not restart dockerd.
	ErrEngineDown = errors.New("dockerd did not restart")
	// ErrReadBack is returned by Backup when the data read back from the store differs from the data
	// written.
	ErrReadBack = errors.New("the data read back from the store differs from what was written")
	// ErrStore is in the error's tree when Backup could not use the store.
	ErrStore = errors.New("store")
)

// BackupOptions configure Backup. ReadKey, Identify, Hostname, EngineVer and Progress are optional, as
// are Engine for a hot copy and Key for a manager without autolock.
type BackupOptions struct {
	Dir        string // the swarm directory
	ScratchDir string // holds the staged copy, in an unnamed file
	Mode       Mode
	Engine     Engine // Cold only
	Key        unlock.Key
	// ReadKey returns the current unlock key. Backup calls it when Key does not decrypt the node key,
	// because the swarm may have rotated the unlock key.
	ReadKey func(context.Context) (unlock.Key, error)
	// Mark sends a write barrier to the swarm before a hot capture. The capture must then contain that
	// write.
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

// check finds invalid options that would otherwise fail only after dockerd was stopped.
func (o BackupOptions) check() error {
	if o.Mode != Hot && o.Mode != Cold {
		return fmt.Errorf("unknown mode %q", o.Mode)
	}
	if o.Mode == Cold && o.Engine == nil {
		return errors.New("a cold copy needs an Engine, which stops dockerd")
	}
	if err := o.Recipients.check(); err != nil {
		return err
	}
	_, err := parseSigner(o.Signer)
	return err
}

// Backup takes one snapshot and returns its manifest. On success, the snapshot has been decrypted,
// replayed, stored and read back, and dockerd is running. On any error nothing is left in the store,
// and dockerd is running unless ErrEngineDown is in the error's tree.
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
