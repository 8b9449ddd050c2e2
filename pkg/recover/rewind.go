package recover

import (
	"context"
	"io/fs"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Rewinding writes a swarm directory as it was at an earlier point in time.
type Rewinding struct {
	// Source is the old directory. Proof holds its log and keys, Key decrypts it.
	Source fs.FS
	Proof  *snapshot.VerifiedDir
	Key    unlock.Key
	// Index is the last entry of the log that counts.
	Index uint64
}

// State returns the swarm as of Index, changed so that it can run again: the manager itself is
// a manager, and all keys and certificates are the current ones, because the other files of
// the directory and the workers hold them. That is the CA, the join tokens, the unlock key
// and autolock, the network keys, and the list of nodes whose certificates were revoked. Swarmdr's own
// objects are left out.
//
// The errors are those of raftlog.Log.State, and raftlog.ErrNoCluster for a point before
// the swarm was created.
func (r Rewinding) State() (*raftlog.State, error) {
	return swarmstate.Rewind(r.Proof.Log, r.Index, r.Proof.State)
}

// Write writes the directory to dst, which must not exist: certificates and node key as they are,
// locked if they are locked, docker-state.json, and a log that holds State with the manager as its
// only member. The last entry lies beyond the end of the old log, so that the new log is not older
// than a version that a manager or a key file has recorded. It leaves out worker/, a dockerd database
// that cannot be copied while dockerd runs.
//
// It writes beside dst, reads the result back, syncs and renames it. On error nothing remains. The
// errors are those of State, [fs.ErrExist], and those of the file system and of snapshot.VerifyDir.
func (r Rewinding) Write(ctx context.Context, dst string) error {
	st, err := r.State()
	if err != nil {
		return err
	}
	return r.dir(st).Write(ctx, dst)
}

func (r Rewinding) dir(st *raftlog.State) nodedir.Rewound {
	return nodedir.Rewound{Source: r.Source, Proof: r.Proof, Key: r.Key, State: st}
}

// IsOwn reports whether swarmdr made the object for itself: its lease, the slots of
// schedules, and test writes. They are short-lived and are never restored.
func IsOwn(o raftlog.Object) bool { return swarmstate.IsOwn(o) }
