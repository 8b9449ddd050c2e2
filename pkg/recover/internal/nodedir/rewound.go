package nodedir

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Rewound is a directory whose log contains an earlier state.
type Rewound struct {
	// Source is the old directory. Proof holds its log and keys, Key decrypts it.
	Source fs.FS
	Proof  *snapshot.VerifiedDir
	Key    unlock.Key
	// State is the content of the new log.
	State *raftlog.State
}

// Write writes the directory to dst, which must not exist, without the record of tasks: that is a
// database which cannot be copied while dockerd runs. It writes beside dst, reads the result back,
// syncs and renames it. On error nothing remains.
func (r Rewound) Write(ctx context.Context, dst string) error {
	return durable.CreateDir(dst, func(dir string) error {
		if err := r.fill(dir, "worker"); err != nil {
			return err
		}
		if err := r.readBack(dir); err != nil {
			return err
		}
		return ctx.Err()
	})
}

// WriteStopped writes the directory to dst, which must not exist, while dockerd is stopped. It keeps
// the record of tasks and renews an expired node certificate.
func (r Rewound) WriteStopped(dst string) error {
	if err := os.Mkdir(dst, 0o700); err != nil {
		return err
	}
	if err := r.fill(dst); err != nil {
		return err
	}
	if err := renewExpired(dst, r.Proof); err != nil {
		return err
	}
	if err := r.readBack(dst); err != nil {
		return err
	}
	return durable.SyncTree(dst)
}

// fill gives the new log a last index beyond the old log's, so that the new log is not older than a
// version that a manager or a key file has recorded.
func (r Rewound) fill(dir string, without ...string) error {
	if err := copyTree(r.Source, dir, append(without, SettingsFile, RemotesFile, "raft")...); err != nil {
		return err
	}
	if err := os.Chmod(filepath.Join(dir, nodecert.KeyFile), 0o600); err != nil {
		return err
	}
	rebuilt := *r.State
	rebuilt.Index = r.Proof.Log.LastIndex()
	self := r.Proof.Log.Self()
	if err := raftlog.WriteRebuilt(dir, &rebuilt, self, r.Proof.NodeKey.DEKs()); err != nil {
		return err
	}
	return copySettings(r.Source, dir, self.Addr, self.Addr)
}

// readBack checks that the same key decrypts the directory, and that it contains the expected state.
func (r Rewound) readBack(dir string) error {
	p, err := snapshot.VerifyDir(os.DirFS(dir), r.Key)
	if err != nil {
		return fmt.Errorf("read back: %w", err)
	}
	if changes := raftlog.Diff(r.State, p.State); len(changes) > 0 {
		return fmt.Errorf("read back: %s differs", changes[0].Object())
	}
	return nil
}
