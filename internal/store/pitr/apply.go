package pitr

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Apply turns o into the directory that the snapshot's manager would have had at the point in time,
// and verifies it. Call it once. It does nothing for a standalone snapshot. Errors come from
// snapshot.VerifyContents and raftlog.Log.State.
func (o *Opened) Apply() error {
	if o.Replayed == nil && o.at.IsZero() {
		return nil
	}
	before, err := snapshot.VerifyDir(o.fetched, o.Key)
	if err != nil {
		return fmt.Errorf("%s: %w", o.Manifest.Name, err)
	}
	if err := before.Matches(o.Manifest); err != nil {
		return err
	}
	state, err := o.stateAtPoint()
	if err != nil || (o.Replayed == nil && state.Index == before.Contents.Index) {
		return err
	}
	if note := o.position.Note(); note != "" && o.endState == nil {
		o.Notes = append(o.Notes, note)
	}
	o.Replayed = cmp.Or(o.Replayed, &snapshot.Replayed{Index: state.Index, Time: o.at.Time})
	if !isManager(state, before.Contents.NodeID) {
		o.Notes = append(o.Notes, o.demotedNote(state.Index))
	}
	amendment, err := o.amendment(before, state)
	if err != nil {
		return err
	}
	if err := o.replaceSegment(state.Index, amendment); err != nil {
		return err
	}
	after, err := snapshot.VerifyDir(o, o.Key)
	if err != nil {
		return fmt.Errorf("%s, replayed to index %d: %w", o.Manifest.Name, state.Index, err)
	}
	m := *o.Manifest
	m.Contents, o.Manifest = after.Contents, &m
	return nil
}

// amendment returns a change that resets the swarm's unlock key and CA to their values in the
// snapshot, if they differ at the point in time. The manager's key file and certificates are not in
// the log, and match only those values. A log that ends at its raft snapshot also needs an entry,
// which discards the later entries.
func (o *Opened) amendment(dir *snapshot.VerifiedDir, atPoint *raftlog.State) ([]raftlog.Action, error) {
	kept, err1 := dir.State.Cluster()
	cluster, err2 := atPoint.Cluster()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	otherKey := !reflect.DeepEqual(kept.UnlockKeys, cluster.UnlockKeys)
	otherCA := !bytes.Equal(kept.RootCA.CACert, cluster.RootCA.CACert)
	if !otherKey && !otherCA && atPoint.Index != dir.Log.RaftSnapshot().Index {
		return nil, nil
	}
	if otherKey {
		cluster.UnlockKeys = kept.UnlockKeys
		cluster.Spec.EncryptionConfig = kept.Spec.EncryptionConfig
		o.Notes = append(o.Notes, "the unlock key changed between the snapshot and this point in time, so an extra entry resets the key and autolock to their values in the snapshot")
	}
	if otherCA {
		cluster.RootCA = kept.RootCA
		cluster.Spec.CAConfig = kept.Spec.CAConfig
		o.Notes = append(o.Notes, "the CA changed between the snapshot and this point in time, so an extra entry resets it to the snapshot's CA. Workers that trust the later CA must rejoin")
	}
	if !otherKey && !otherCA { // the object keeps fields from a newer Docker Engine
		return []raftlog.Action{{Op: raftlog.Update, Object: atPoint.OfKind(raftlog.KindCluster)[0]}}, nil
	}
	cluster.Meta.Version.Index = atPoint.Index
	object, err := raftlog.NewObject(cluster)
	return []raftlog.Action{{Op: raftlog.Update, Object: object}}, err
}

func (o *Opened) replaceSegment(through uint64, amendment []raftlog.Action) (err error) {
	if o.segment, err = durable.Scratch(o.scratchDir); err != nil {
		return err
	}
	log := cmp.Or(o.Log, o.own)
	if err := log.WriteLastSegment(o.segment, o.deks, through, amendment); err != nil {
		return err
	}
	size, err := o.segment.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	segments := log.Segments()
	o.Archive, err = o.WithFile(segments[len(segments)-1], io.NewSectionReader(o.segment, 0, size))
	return err
}

// OpenDirectory opens a target as a swarm directory. The caller must check for a gap or fork in the history.
func (r *Reader) OpenDirectory(ctx context.Context, t Target) (*Opened, error) {
	t.Directory = true
	opened, err := r.Open(ctx, t)
	if err != nil {
		return nil, err
	}
	if err := opened.Apply(); err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	for _, note := range opened.Notes {
		slog.Warn(note)
	}
	return opened, nil
}
