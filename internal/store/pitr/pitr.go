// Package pitr implements point-in-time restore: it opens a snapshot together with the entries that
// were shipped after it. The result can be read as a log, or as the swarm directory of the snapshot's
// manager. The package writes nothing to the store.
//
// For a log, the deltas are kept compressed in an unnamed file, and are decompressed one by one. For a
// directory, their entries are encrypted with the snapshot's key and appended to its last segment. If
// the unlock key or the CA changed meanwhile, an extra entry resets them to their values in the
// snapshot.
package pitr

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Reader opens the snapshots and deltas of a store.
type Reader struct {
	Store      snapshot.Store
	Identities *snapshot.Identities
	// Key returns the unlock key for a snapshot. With a zero key, an autolocked snapshot opens without
	// its deltas.
	Key func(*snapshot.Manifest) (unlock.Key, error)
	// Trusted lists the trusted signers. If it is empty, a manager of the snapshot's swarm must
	// authenticate each delta, unless AnySigner is set.
	Trusted   []string
	AnySigner bool
	// ScratchDir holds the plaintext, in unnamed files.
	ScratchDir string
}

// Opened is a snapshot with the shipped entries after it. As a file system it is
// the snapshot alone, until Apply is called. Close it when done.
type Opened struct {
	*snapshot.Archive
	// Manifest is the snapshot's manifest. After Apply, its contents describe the directory.
	Manifest *snapshot.Manifest
	Key      unlock.Key
	// Log includes the shipped entries. It is nil for a standalone snapshot.
	Log *raftlog.Log
	// Replayed is nil if the log ends where the snapshot ends.
	Replayed *snapshot.Replayed
	// Break is the reason why later deltas cannot be used, see delta.Chain.
	Break error
	// Notes are messages for the user.
	Notes []string

	at         delta.PointInTime
	position   raftlog.Position // of the point in time in the snapshot's log; set by stateAtPoint
	scratchDir string
	fetched    *snapshot.Opened
	own        *raftlog.Log // of the snapshot alone
	deks       unlock.DEKSet
	chain      *delta.Chain
	endState   func() (*raftlog.State, error) // replays Log once; nil without deltas
	segment    *os.File
}

// Close deletes all plaintext.
func (o *Opened) Close() error {
	err := o.fetched.Close()
	if o.chain != nil {
		err = errors.Join(err, o.chain.Close())
	}
	if o.segment != nil {
		err = errors.Join(err, o.segment.Close())
	}
	return err
}

// Warnings returns the notes, and the break if there is one.
func (o *Opened) Warnings() []string {
	if o.Break == nil {
		return o.Notes
	}
	return append([]string{o.Break.Error()}, o.Notes...)
}

// fetch opens a snapshot without its deltas.
func (r *Reader) fetch(ctx context.Context, m *snapshot.Manifest, at delta.PointInTime) (*Opened, error) {
	key, err := r.Key(m)
	if err != nil {
		return nil, err
	}
	fetched, err := snapshot.Fetch(ctx, r.Store, m, r.Identities, r.ScratchDir)
	if err != nil {
		return nil, err
	}
	return &Opened{Archive: fetched.Archive, Manifest: m, Key: key, at: at, scratchDir: r.ScratchDir, fetched: fetched}, nil
}

// follow opens a snapshot and its deltas, up to a point in time or a break.
func (r *Reader) follow(ctx context.Context, m *snapshot.Manifest, at delta.PointInTime) (*Opened, error) {
	o, err := r.fetch(ctx, m, at)
	if err != nil {
		return nil, err
	}
	if m.Contents.Autolock && o.Key.IsZero() && at.IsZero() {
		o.Notes = append(o.Notes, "the shipped log is skipped, because it needs the snapshot's unlock key")
		return o, nil
	}
	if err := r.extend(ctx, o); err != nil {
		return nil, errors.Join(err, o.Close())
	}
	return o, nil
}

func (r *Reader) extend(ctx context.Context, o *Opened) error {
	options, err := r.resolveOptions(o)
	if err != nil {
		return fmt.Errorf("%s: %w", o.Manifest.Name, err)
	}
	c, err := delta.Resolve(ctx, r.Store, options)
	if err != nil {
		return err
	}
	o.chain = c
	o.Break = c.Break
	o.Log = o.own
	if c.Ambiguous {
		o.Notes = append(o.Notes, fmt.Sprintf("an older swarmdr shipped several histories after %s without their timelines, so this may be the wrong one", o.Manifest.Name))
	}
	if c.Len() == 0 {
		return nil
	}
	o.Replayed = &snapshot.Replayed{Index: c.Last.Index, Time: c.Time, Deltas: c.Len()}
	o.Log, err = o.own.Extend(raftlog.Extension{After: c.After(), LastIndex: c.Last.Index, LastTerm: c.Last.Term, Entries: c.Entries})
	o.endState = sync.OnceValues(func() (*raftlog.State, error) { return o.Log.State(raftlog.StateOptions{}) })
	return err
}

func (r *Reader) resolveOptions(o *Opened) (options delta.ResolveOptions, err error) {
	options = delta.ResolveOptions{
		Base: delta.Base{Cluster: o.Manifest.Name.Cluster(), Timeline: o.Manifest.TimelineID(), Time: o.Manifest.Created, Identified: o.Manifest.Committed != nil},
		To:   o.at, With: r.Identities, Trusted: r.Trusted, ScratchDir: r.ScratchDir,
	}
	if err := o.openOwnLog(); err != nil {
		return options, err
	}
	if options.Base.Tail, err = delta.TailOf(o.own); err != nil || len(r.Trusted) > 0 || r.AnySigner {
		return options, err
	}
	if options.Roots, err = nodecert.ReadFS(o, nodecert.RootFile); err != nil {
		return options, fmt.Errorf("%w: %v", snapshot.ErrIncomplete, err)
	}
	return options, nil
}

func (o *Opened) openOwnLog() error {
	if o.own != nil {
		return nil
	}
	key, err := snapshot.OpenNodeKey(o, o.Key)
	if err != nil {
		return err
	}
	o.deks = key.DEKs()
	o.own, err = raftlog.Open(o.fetched, o.deks)
	return err
}
