// Package verify checks that stored snapshots, and the deltas after them, can be restored from, as far
// as the given keys allow.
//
// Without an identity it checks manifests, signatures and digests. With an identity, and with the
// unlock key of an autolocked swarm, it also decrypts each snapshot and replays its log.
//
// A sample reads a part of the deltas before a timeline's newest snapshot, but still finds every missing
// delta. A removed delta directly before a snapshot looks like a gap in the shipped log.
package verify

import (
	"context"
	"crypto/x509"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Options apply to one snapshot and to whole stores.
type Options struct {
	Identities host.Identities
	Keys       host.KeySources
	// Mark adds a bad marker to each corrupt snapshot and removes it from each good one. By
	// is the author of a marker.
	Mark bool
	By   string
}

// Result is the outcome for one snapshot. Replayed is true if its log was decrypted and replayed.
// Marked is true if it is marked as bad. NeedsKey is the fingerprint of a missing unlock key.
type Result struct {
	Name     snapshot.Name `json:"name"`
	Created  time.Time     `json:"created,omitzero"`
	SignedBy string        `json:"signed_by,omitempty"`
	// Timeline is the ID of its timeline. It is empty for the initial timeline.
	Timeline string            `json:"timeline,omitempty"`
	Replayed bool              `json:"replayed"`
	Contents snapshot.Contents `json:"contents,omitzero"`
	Error    string            `json:"error,omitempty"`
	Marked   bool              `json:"marked,omitempty"`
	NeedsKey string            `json:"needs_key,omitempty"`
	// ReplayedTo is how far the shipped log was replayed. Deltas counts the deltas that were checked
	// without an identity.
	ReplayedTo *snapshot.Replayed `json:"replayed_to,omitempty"`
	Deltas     int                `json:"deltas,omitempty"`
	err        error
}

func (r *Result) describe(m *snapshot.Manifest) {
	r.Name = m.Name
	r.Created = m.Created
	r.Contents = m.Contents
	if m.Timeline != nil {
		r.Timeline = m.Timeline.ID
	}
}

// Snapshot checks the snapshot that ref names in the first store. It also checks the shipped
// log up to at or, if ref is snapshot.Latest, to its end. The result is nil if the check
// could not begin. Latest fails if a newer snapshot without a bad marker was skipped.
func Snapshot(ctx context.Context, h *host.Host, o Options, ref string, of host.Latest, at delta.PointInTime) (*Result, error) {
	v, err := newVerifier(ctx, h, o)
	if err != nil {
		return nil, err
	}
	if v.store, err = h.Store(); err != nil {
		return nil, err
	}
	found, err := h.FindSnapshot(ctx, v.store, ref, of, at)
	if err != nil {
		return nil, err
	}
	r := v.verifyShipped(ctx, ref, at, snapshot.LoadAll(ctx, v.store, []snapshot.Name{found.Name}, v.trusted)[0])
	return &r, errors.Join(r.err, found.Passed)
}

// verifier checks the snapshots of one store at a time.
type verifier struct {
	Options
	host    *host.Host
	trusted []string
	ids     *snapshot.Identities // nil if none was given
	keys    host.UnlockKeys
	store   snapshot.Store
	newest  map[string]snapshot.Name              // by cluster; nil unless the whole store is checked
	roots   map[snapshot.Name][]*x509.Certificate // CAs of the decrypted snapshots; nil if newest is nil
}

func newVerifier(ctx context.Context, h *host.Host, o Options) (v *verifier, err error) {
	v = &verifier{Options: o, host: h}
	if v.trusted, err = h.TrustedSigners(ctx); err != nil {
		return nil, err
	}
	if v.ids, err = h.Identities(o.Identities); err != nil {
		return nil, err
	}
	v.keys, err = h.UnlockKeys(ctx, o.Keys)
	return v, err
}

// verifyShipped checks the snapshot that ref resolved to, and its deltas. A bad delta
// never marks the snapshot as bad.
func (v *verifier) verifyShipped(ctx context.Context, ref string, at delta.PointInTime, l snapshot.Loaded) Result {
	t := pitr.Target{Snapshot: l.Manifest, Latest: ref == snapshot.Latest, At: at}
	r := Result{Name: l.Name, err: l.Err}
	if t.At.IsZero() {
		r = v.verify(ctx, l)
	}
	switch {
	case r.err != nil:
	case !t.At.IsZero():
		r.err = v.checkReplay(ctx, &r, t)
	case t.Latest && v.ids == nil:
		r.Deltas, r.err = delta.Check(ctx, v.store, l.Manifest, v.trusted)
	case t.Latest:
		var shipped bool
		if shipped, r.err = delta.Exists(ctx, v.store, delta.LogOf(l.Manifest)); shipped {
			r.err = v.checkReplay(ctx, &r, t)
		}
	}
	r.Error = errlist.Text(r.err)
	return r
}

// verify checks one snapshot, and records the result if Options.Mark is set.
func (v *verifier) verify(ctx context.Context, l snapshot.Loaded) Result {
	r := Result{Name: l.Name, SignedBy: l.SignedBy, err: l.Err}
	if l.Err == nil {
		r.describe(l.Manifest)
		r.err = v.checkArchive(ctx, &r, l.Manifest)
	}
	if v.Mark && ctx.Err() == nil {
		marked, err := snapshot.Record(ctx, v.store, l.Name, r.err, r.Replayed, v.By)
		r.Marked, r.err = marked, errors.Join(r.err, err)
	}
	r.Error = errlist.Text(r.err)
	return r
}

// checkArchive checks the archive as far as the given keys allow.
func (v *verifier) checkArchive(ctx context.Context, r *Result, m *snapshot.Manifest) error {
	if v.ids == nil {
		return snapshot.Check(ctx, v.store, m)
	}
	key, missing := v.keys.ForManifest(m)
	if missing != nil {
		r.NeedsKey = m.Contents.KeyFingerprint
		return v.checkUnopened(ctx, m, missing)
	}
	opened, err := snapshot.Fetch(ctx, v.store, m, v.ids, v.host.ScratchDir())
	if err != nil {
		return err
	}
	defer opened.Close()
	if v.roots != nil {
		v.roots[m.Name], _ = nodecert.ReadFS(opened, nodecert.RootFile) // VerifyContents reports an error
	}
	r.Replayed = true
	return snapshot.VerifyContents(opened, m, key)
}

// checkUnopened checks a snapshot without its unlock key. For a whole store, a missing key is an error
// only for the newest snapshot of a cluster, which a recovery would use: older snapshots may need a
// key from before a rotation.
func (v *verifier) checkUnopened(ctx context.Context, m *snapshot.Manifest, missing error) error {
	if v.newest == nil {
		return missing
	}
	if v.newest[m.Name.Cluster()] != m.Name {
		missing = nil
	}
	return errors.Join(snapshot.Check(ctx, v.store, m), missing)
}

// checkReplay builds the directory that a recovery would begin with.
func (v *verifier) checkReplay(ctx context.Context, r *Result, t pitr.Target) error {
	if v.ids == nil {
		return host.KeyError{Err: host.ErrNoIdentity}
	}
	reader := pitr.Reader{Store: v.store, Identities: v.ids, Key: v.keys.ForManifest, Trusted: v.trusted, ScratchDir: v.host.ScratchDir()}
	opened, err := reader.OpenDirectory(ctx, t)
	if err != nil {
		return err
	}
	defer opened.Close()
	m := opened.Manifest
	r.describe(m)
	r.Replayed, r.ReplayedTo = true, opened.Replayed
	if _, r.SignedBy, err = snapshot.Load(ctx, v.store, m.Name, v.trusted); err != nil {
		return err
	}
	return opened.Break
}
