package keyring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// States of a manager after a rotation.
const (
	// TakenVerified: the new key decrypts the manager's node key file.
	TakenVerified = "proven"
	// TakenAssumed: the manager stayed reachable for longer than adopting a key takes. Its node key
	// file is not on this host, and the API does not report which key it uses.
	TakenAssumed = "assumed"
	// TakenMissed: the manager is unreachable, and will need the old key when it returns.
	TakenMissed = "missed"
	// TakenNot: the manager's node key file is on this host, and the new key does not decrypt it.
	TakenNot = "not taken"
)

// Taken is the state of a manager after a rotation.
type Taken struct {
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname"`
	State    string `json:"state"`
}

// save saves the new key in all requested places, even if some fail, and then in
// the history.
func (r *Rotation) save(ctx context.Context) error {
	r.Progress("saving the new key")
	var failed []error
	saved := func(path string, err error) bool {
		if err != nil {
			failed = append(failed, err)
			return false
		}
		r.result.Saved = append(r.result.Saved, path)
		return true
	}
	entry := r.history.Note(r.cluster.ID, r.key.Fingerprint(), r.result.Version, time.Now())
	entry.Made = true
	if len(r.Recipients) > 0 {
		if path, err := r.escrow(r.key); saved(path, err) {
			entry.Escrowed(path)
		}
	}
	if r.Out != "" {
		saved(r.Out, writeOrSame(r.Out, r.key))
	}
	if r.KeyFile != "" {
		kept, err := Replace(r.KeyFile, r.key)
		r.result.Kept = kept
		saved(r.KeyFile, err)
	}
	if len(failed) == 0 {
		r.history.Rotating = nil
	}
	failed = append(failed, r.history.Save(r.StateDir))
	if err := errors.Join(failed...); err != nil {
		return fmt.Errorf("%w: %w", ErrNotSaved, err)
	}
	return ctx.Err()
}

// writeOrSame accepts an existing file with the same key, which an interrupted
// run left.
func writeOrSame(path string, key unlock.Key) error {
	if there, err := Read(path); err == nil && there.Equal(key) {
		return nil
	}
	return Write(path, key)
}

// wait waits until the new key decrypts the local node keys, and checks that the other managers stay
// reachable.
func (r *Rotation) wait(ctx context.Context) error {
	r.Progress("waiting until the managers have it")
	limited, cancel := context.WithTimeout(ctx, takeTimeout)
	defer cancel()
	down := unreachableIDs(r.view)
	for _, v := range r.view.Voters {
		t := Taken{NodeID: v.ID, Hostname: v.Hostname, State: TakenMissed}
		if dir, local := r.Dirs[v.ID]; local && !down[v.ID] {
			t.State = r.waitDir(limited, dir)
		} else if !down[v.ID] {
			t.State = TakenAssumed
		}
		r.result.Managers = append(r.result.Managers, t)
	}
	return errors.Join(r.waitAssumed(ctx), r.noteVersion(), r.checkTaken())
}

func unreachableIDs(view quorum.View) map[string]bool {
	down := map[string]bool{}
	for _, v := range view.Voters {
		down[v.ID] = v.Reach != quorum.Reachable
	}
	return down
}

func (r *Rotation) waitDir(ctx context.Context, dir string) string {
	for {
		n, err := openNodeKey(dir, r.key)
		if err == nil && n.Locked() {
			r.result.Version = n.KEKVersion()
			return TakenVerified
		}
		if await.Sleep(ctx, pollInterval) != nil {
			return TakenNot
		}
	}
}

// waitAssumed gives managers whose node key is not on this host time to adopt
// the key, and checks whether they are still reachable.
func (r *Rotation) waitAssumed(ctx context.Context) error {
	if !slices.ContainsFunc(r.result.Managers, func(t Taken) bool { return t.State == TakenAssumed }) {
		return nil
	}
	if await.Sleep(ctx, assumeAfter) != nil {
		return ctx.Err()
	}
	view, err := r.Swarm.Quorum(ctx)
	if err != nil {
		return err
	}
	down := unreachableIDs(view)
	for i := range r.result.Managers {
		if t := &r.result.Managers[i]; t.State == TakenAssumed && down[t.NodeID] {
			t.State = TakenMissed
		}
	}
	return nil
}

// noteVersion saves the version from the node keys in the history.
func (r *Rotation) noteVersion() error {
	r.history.Find(r.cluster.ID, r.key.Fingerprint()).Version = r.result.Version
	return r.history.Save(r.StateDir)
}

func (r *Rotation) checkTaken() error {
	var names []string
	for _, t := range r.result.Managers {
		if t.State == TakenNot || (t.State == TakenMissed && !r.AllowMissed) {
			names = append(names, cmp.Or(t.Hostname, t.NodeID))
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("%w: %v", ErrNotDelivered, names)
	}
	return nil
}

// openNodeKey reads the node key of a swarm directory.
func openNodeKey(dir string, key unlock.Key) (*unlock.NodeKey, error) {
	file, err := textfile.Read(filepath.Join(dir, nodecert.KeyFile))
	if err != nil {
		return nil, err
	}
	return unlock.OpenNodeKey(file, key)
}
