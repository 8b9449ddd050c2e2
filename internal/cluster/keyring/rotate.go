package keyring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

var (
	// ErrMissed is returned by Rotation.Run before anything is changed: a manager
	// that cannot be reached now would need the old key later.
	ErrMissed = errors.New("not all managers are reachable")
	// ErrJustRotated is returned by Rotation.Run when the last rotation is less
	// than ten minutes old and Again is not set.
	ErrJustRotated = errors.New("the unlock key was rotated just now")
	// ErrNotSaved is returned by Rotation.Run after the rotation: the swarm has
	// the new key, but it is not saved in all the places.
	ErrNotSaved = errors.New("the unlock key was rotated, but the new one is not saved everywhere")
	// ErrNotDelivered is returned by Rotation.Run after the rotation: a manager did
	// not adopt the new key in time.
	ErrNotDelivered = errors.New("the unlock key was rotated and saved, but not every manager has it")

	errKeyUnchanged = errors.New("the swarm kept its unlock key")
)

const (
	justRotated = 10 * time.Minute
	// saveTimeout bounds reading the new key from the swarm and saving it. An interrupt
	// does not cancel that work.
	saveTimeout = time.Minute
	// takeTimeout is the time that a manager gets to adopt a key. In tests it took
	// less than 2 s (Docker 20.10.24, 28.5.2).
	takeTimeout = 30 * time.Second
	// assumeAfter is how long a manager must stay reachable before it is assumed
	// to have the new key. It is for managers whose node key cannot be read here.
	assumeAfter  = 5 * time.Second
	pollInterval = 200 * time.Millisecond
)

// Swarm is the running swarm. All methods need a leader.
type Swarm interface {
	Cluster(ctx context.Context) (engine.Cluster, error)
	Quorum(ctx context.Context) (quorum.View, error)
	// UnlockKey returns "" if autolock is off.
	UnlockKey(ctx context.Context) (string, error)
	// RotateUnlockKey may have rotated the key even if it fails.
	RotateUnlockKey(ctx context.Context) error
}

// Rotation gives a swarm a new unlock key and saves the old and the new one.
type Rotation struct {
	Swarm    Swarm
	StateDir string
	// Recipients can decrypt the escrows of both keys in StateDir.
	Recipients []string
	// Out is a new file for the unencrypted new key. In KeyFile the new key
	// replaces the old one, see Replace. Either may be empty.
	Out, KeyFile string
	// Dirs are the local swarm directories by node ID.
	Dirs map[string]string
	// AllowMissed rotates even if managers cannot be reached. Again rotates even
	// if the last rotation was just now.
	AllowMissed, Again bool
	Progress           func(step string)

	cluster engine.Cluster
	view    quorum.View
	old     unlock.Key
	key     unlock.Key
	history *History
	result  Result
}

// Result describes a rotation. It contains no key.
type Result struct {
	ClusterID string `json:"cluster_id"`
	Old       string `json:"old_fingerprint"`
	New       string `json:"new_fingerprint"`
	Version   uint64 `json:"version"`
	// Rotated is false if an earlier run had rotated the key and was interrupted,
	// and this run only finished its work.
	Rotated bool `json:"rotated"`
	// Saved are the files with the new key, encrypted or not. Kept is the
	// file with the key that KeyFile had before.
	Saved    []string `json:"saved"`
	Kept     string   `json:"kept,omitempty"`
	Managers []Taken  `json:"managers"`
}

// Run rotates the key, saves the new one before it does anything else, and waits until the managers
// have adopted it. After an interruption at any point, run it again: it then saves a key that was
// already rotated instead of rotating again.
//
// After ErrNotSaved and ErrNotDelivered the key was rotated, or may have been. The result, unless nil,
// shows what was done. After other errors it was not rotated.
func (r *Rotation) Run(ctx context.Context) (*Result, error) {
	if err := r.readSwarm(ctx); err != nil {
		return nil, err
	}
	if !r.alreadyRotated() {
		if err := r.begin(ctx); err != nil {
			return nil, err
		}
	}
	if err := r.save(ctx); err != nil {
		return &r.result, err
	}
	return &r.result, r.wait(ctx)
}

func (r *Rotation) readSwarm(ctx context.Context) (err error) {
	if r.cluster, err = r.Swarm.Cluster(ctx); err != nil {
		return err
	}
	if !r.cluster.Autolock {
		return engine.ErrNoAutolock
	}
	if r.view, err = r.Swarm.Quorum(ctx); err != nil {
		return err
	}
	if r.old, err = r.readKey(ctx); err != nil {
		return err
	}
	r.history, err = Load(r.StateDir)
	return err
}

func (r *Rotation) readKey(ctx context.Context) (unlock.Key, error) {
	text, err := r.Swarm.UnlockKey(ctx)
	if err != nil {
		return unlock.Key{}, err
	}
	return unlock.ParseKey(text)
}

// alreadyRotated reports whether an interrupted run rotated the key. Then the
// swarm's current key is the new one.
func (r *Rotation) alreadyRotated() bool {
	b := r.history.Rotating
	if b == nil || b.ClusterID != r.cluster.ID || b.From == r.old.Fingerprint() {
		return false
	}
	r.Progress("an interrupted run had already rotated the key: it is now saved, and was not rotated again")
	r.setNewKey(r.old, false)
	return true
}

func (r *Rotation) begin(ctx context.Context) error {
	if err := r.checkBefore(); err != nil {
		return err
	}
	if err := r.prepare(); err != nil {
		return err
	}
	r.Progress("rotating")
	return r.rotate(ctx)
}

func (r *Rotation) checkBefore() error {
	if names := unreachable(r.view); len(names) > 0 && !r.AllowMissed {
		return fmt.Errorf("%w: %s", ErrMissed, strings.Join(names, ", "))
	}
	e := r.history.Find(r.cluster.ID, r.old.Fingerprint())
	if e == nil || !e.Made || r.Again || time.Since(e.FirstSeen) > justRotated {
		return nil
	}
	return fmt.Errorf("%w, at %s, to %s", ErrJustRotated, units.Timestamp(e.FirstSeen), e.Fingerprint)
}

func unreachable(view quorum.View) []string {
	var names []string
	for _, v := range view.Voters {
		if v.Reach != quorum.Reachable {
			names = append(names, cmp.Or(v.Hostname, v.ID))
		}
	}
	return names
}

// prepare checks that the new key can be saved, before there is one, and records
// that a rotation begins.
func (r *Rotation) prepare() error {
	if r.Out != "" {
		if err := checkWritable(r.Out); err != nil {
			return err
		}
	}
	if r.KeyFile != "" {
		if _, err := Read(r.KeyFile); err != nil {
			return err
		}
	}
	now := time.Now()
	entry := r.history.Note(r.cluster.ID, r.old.Fingerprint(), r.version(r.old), now)
	r.history.Rotating = &Rotating{
		ClusterID: r.cluster.ID, From: r.old.Fingerprint(), Version: r.cluster.Version, Begun: now.UTC().Truncate(time.Second),
	}
	if err := r.history.Save(r.StateDir); err != nil {
		return err
	}
	if len(r.Recipients) == 0 {
		return nil
	}
	path, err := r.escrow(r.old)
	if err != nil {
		return err
	}
	entry.Escrowed(path)
	return r.history.Save(r.StateDir)
}

// version returns the kek-version of a local node key that key decrypts, or else the cluster's
// version.
func (r *Rotation) version(key unlock.Key) uint64 {
	for _, dir := range r.Dirs {
		if n, err := openNodeKey(dir, key); err == nil && n.Locked() {
			return n.KEKVersion()
		}
	}
	return r.cluster.Version
}

// escrow stores an encrypted key in the state directory. The file name contains the fingerprint, so an
// existing file comes from an earlier run. If recipients were added or removed since, that file stays
// and the key gets a second file.
func (r *Rotation) escrow(key unlock.Key) (string, error) {
	path := filepath.Join(r.StateDir, EscrowName(key))
	err := r.ensureEscrow(path, key)
	if errors.Is(err, unlock.ErrNotEscrow) {
		path = fmt.Sprintf("%s-to-%d.age", strings.TrimSuffix(path, ".age"), len(r.Recipients))
		err = r.ensureEscrow(path, key)
	}
	return path, err
}

func (r *Rotation) ensureEscrow(path string, key unlock.Key) error {
	err := Escrow(path, key, r.Recipients)
	if errors.Is(err, fs.ErrExist) {
		return checkEscrowFile(path, key, r.Recipients)
	}
	return err
}

func checkEscrowFile(path string, key unlock.Key, recipients []string) error {
	file, err := textfile.Read(path)
	if err == nil {
		err = unlock.CheckEscrowFor(file, key, recipients)
	}
	if err != nil {
		return fmt.Errorf("check %s: %w", path, err)
	}
	return nil
}

// rotate requests the rotation, then checks which key the swarm has, even if the
// request failed.
func (r *Rotation) rotate(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	failed := r.Swarm.RotateUnlockKey(ctx)
	key, err := r.readKeyUntil(ctx)
	if err != nil {
		return fmt.Errorf("%w: read it: %w", ErrNotSaved, errors.Join(failed, err))
	}
	if key.Equal(r.old) {
		return errors.Join(errKeyUnchanged, failed)
	}
	r.setNewKey(key, true)
	return nil
}

// setNewKey records key as the new key. Its version is at least the cluster's version before the
// rotation plus one. A node key will give the exact number.
func (r *Rotation) setNewKey(key unlock.Key, rotated bool) {
	b := r.history.Rotating
	r.key = key
	r.result = Result{
		ClusterID: r.cluster.ID, Old: b.From, New: key.Fingerprint(), Version: b.Version + 1,
		Rotated: rotated, Saved: []string{}, Managers: []Taken{},
	}
}

// readKeyUntil retries until the swarm returns its key or ctx is done, because an election may be in
// progress.
func (r *Rotation) readKeyUntil(ctx context.Context) (unlock.Key, error) {
	for {
		key, err := r.readKey(ctx)
		if err == nil {
			return key, nil
		}
		if await.Sleep(ctx, pollInterval) != nil {
			return unlock.Key{}, err
		}
	}
}
