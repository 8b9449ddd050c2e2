package restore

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// chooseLog drops an implied snapshot if this host, or a working manager, has a log that is at least as new. The kit
// then supplies only the keys. A recovery that the token has begun keeps its choice.
func (t *Target) chooseLog(ctx context.Context, o *Options, token string) error {
	j, err := recovery.OpenJournal(t.host.Config.StateDir)
	isResumed := err == nil && j.Plan.Token == token
	if !o.ImpliedSnapshot || (isResumed && j.Plan.Evidence.Snapshot != nil) {
		return nil
	}
	h, key := t.host.WithKeyOfDir(ctx, t.gather.Dir)
	if isResumed && key.IsZero() && j.Aside != "" { // the directory in place may have a decrypted node key
		h, key = t.host.WithKeyOfDir(ctx, j.Aside)
	}
	needsOwnLog := isResumed || !o.RewindTo.IsZero() || o.Plan.AcceptLoss
	lacksKey := isResumed && key.IsZero() && j.Plan.Evidence.Contents.Autolock
	if lacksKey || (!needsOwnLog && !t.hasNewestLog(ctx, o, key)) {
		if live, works := t.keyOfWorkingManager(ctx, o); works {
			h, key = t.host.WithUnlockKey(live), live
		} else if !needsOwnLog {
			return nil
		}
	}
	o.Snapshot.Name = ""
	return t.useOwnLog(h, key)
}

func (t *Target) useOwnLog(h *host.Host, key unlock.Key) error {
	if t.snapshot != nil {
		t.snapshot.Close()
		t.snapshot = nil
	}
	outage, err := uncheckedOutage(h)
	if err != nil {
		return err
	}
	outage.ReplacesDir = t.outage.ReplacesDir
	outage.Dir = t.outage.Dir
	t.outage = outage
	t.host = h
	t.gather.Key = key
	return nil
}

// hasNewestLog is false if the options make sense only with a snapshot.
func (t *Target) hasNewestLog(ctx context.Context, o *Options, key unlock.Key) bool {
	if o.As != "" || o.Plan.OtherSwarm || !o.Snapshot.At.IsZero() || o.Snapshot.Latest.Timeline != "" || t.IsEmptyHost() {
		return false
	}
	own, err := snapshot.VerifyLiveDir(t.gather.Dir, key)
	if err != nil || own.Contents.ClusterID != t.Kit().Cluster {
		return false
	}
	self, _ := own.State.Object(raftlog.KindNode, own.Contents.NodeID)
	discarded := slices.Concat(o.Plan.Behind, o.Plan.Fenced)
	if slices.Contains(discarded, self.Name) || slices.Contains(discarded, self.ID) {
		return false
	}
	return !t.isBehindStores(ctx, o.Snapshot, own)
}

// isBehindStores fetches the snapshot only if it claims to be newer. The plan warns of stores that cannot be read.
func (t *Target) isBehindStores(ctx context.Context, ref host.SnapshotRef, own *snapshot.VerifiedDir) bool {
	listing, cancel := context.WithTimeout(ctx, storesTimeout)
	defer cancel()
	claimsNewer := func(c config.Store) bool {
		text, _ := newerIn(listing, t.host, c, own.Contents)
		return text != ""
	}
	if !slices.ContainsFunc(t.host.StoreConfigs(), claimsNewer) {
		return false
	}
	var err error
	if t.snapshot, err = t.fetch(ctx, ref); err != nil {
		slog.Warn("the newest snapshot cannot be used, so the plan uses the log of this host: " + err.Error())
		return false
	}
	m := t.snapshot.Manifest
	if last, ok := own.LastRecovery(); ok && m.Created.Before(last.Started) { // that recovery has discarded its entries
		return false
	}
	return cmp.Or(cmp.Compare(m.Contents.Term, own.Contents.Term), cmp.Compare(m.Contents.Index, own.Contents.Index)) > 0
}

// keyOfWorkingManager returns the unlock key if this host or a named one is a manager of the kit's swarm, and has a leader.
func (t *Target) keyOfWorkingManager(ctx context.Context, o *Options) (unlock.Key, bool) {
	daemons := []recovery.Survivor{t.gather.Survivor}
	if !t.IsEmptyHost() { // a broken manager rejoins through a named one
		named, _ := o.Managers.Connect() // configure reports the error
		defer host.CloseManagers(named)
		for _, m := range named {
			daemons = append(daemons, engine.Daemon{Client: m.Client})
		}
	}
	for _, d := range daemons {
		st, err := d.Status(ctx)
		if err != nil || !st.Control || st.ClusterID != t.Kit().Cluster {
			continue
		}
		if key, err := d.UnlockKey(ctx); err == nil {
			return key, true
		}
	}
	return unlock.Key{}, false
}

// IsEmptyHost reports whether this host is known to have neither a certificate nor a log.
func (t *Target) IsEmptyHost() bool {
	_, certErr := os.Stat(filepath.Join(t.gather.Dir, nodecert.CertFile))
	_, logErr := os.Stat(filepath.Join(t.gather.Dir, "raft"))
	return errors.Is(certErr, fs.ErrNotExist) && errors.Is(logErr, fs.ErrNotExist)
}
