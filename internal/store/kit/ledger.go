package kit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Prefix is the name prefix of all records in a store. Cluster IDs contain no hyphen, so no snapshot
// has this prefix.
const Prefix = "recovery-kit/"

const (
	maxRecord   = 4 << 20 // bytes
	maxRequests = 8
)

// Ledger is a set of records of one cluster, with one anchor as the root of trust. Records are only
// added, so ledgers can be merged in any order. It is not safe for concurrent changes.
type Ledger struct {
	// Anchor is the verifier of the kit's anchor.
	Cluster, Anchor string
	// Records are correctly signed, but not all by trusted signers. The newest is first.
	Records []*Record

	objects map[string][]string // by record ID, if the ledger was read from a store
}

// Read returns the records in a store. It reads each record, because a name does not show that an
// object is intact, and ignores objects that are not records. Errors wrap snapshot.ErrStore.
func Read(ctx context.Context, s snapshot.Store, cluster, anchor string) (*Ledger, error) {
	var names []string
	for o, err := range s.List(ctx, Prefix+cluster+"/") {
		if err != nil {
			return nil, storeio.Error(s, err)
		}
		if o.Size <= maxRecord {
			names = append(names, o.Name)
		}
	}
	records := make([]*Record, len(names))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxRequests)
	for i, name := range names {
		g.Go(func() error {
			data, err := storeio.Get(ctx, s, name, maxRecord)
			if errors.Is(err, snapshot.ErrNotExist) {
				return nil
			}
			records[i], _ = parseRecord(data)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, storeio.Error(s, err)
	}
	l := &Ledger{Cluster: cluster, Anchor: anchor, objects: map[string][]string{}}
	for i, r := range records {
		if r != nil && r.Cluster == cluster {
			l.objects[r.id] = append(l.objects[r.id], names[i])
		}
	}
	l.Add(slices.DeleteFunc(records, func(r *Record) bool { return r == nil })...)
	return l, nil
}

// Add adds records in memory. It ignores duplicates, and the records of other clusters.
func (l *Ledger) Add(records ...*Record) {
	seen := map[string]bool{}
	l.Records = slices.DeleteFunc(slices.Concat(l.Records, records), func(r *Record) bool {
		duplicate := seen[r.id]
		seen[r.id] = true
		return duplicate || r.Cluster != l.Cluster
	})
	slices.SortStableFunc(l.Records, func(a, b *Record) int { return b.Time.Compare(a.Time) })
}

// Put stores the records that s lacks, reads them back, and adds them. l must have been read from s.
// Errors wrap snapshot.ErrStore.
func (l *Ledger) Put(ctx context.Context, s snapshot.Store, records ...*Record) error {
	for _, r := range records {
		if len(l.objects[r.id]) > 0 {
			continue
		}
		// The name is random, so that nobody can occupy it with another object.
		name := fmt.Sprintf("%s%s/%s.%s", Prefix, l.Cluster, r.Kind, rand.Text())
		if err := storeio.PutVerified(ctx, s, name, r.signed, maxRecord); err != nil {
			return err
		}
		l.objects[r.id] = []string{name}
		l.Add(r)
	}
	return nil
}

// Delete removes records that newer ones have replaced, as far as s allows. l must have been read
// from s. A record that stays does no harm.
func (l *Ledger) Delete(ctx context.Context, s snapshot.Store, replaced func(*Record) bool) {
	for _, r := range l.Records {
		for _, name := range l.objects[r.id] {
			if replaced(r) && s.Delete(ctx, name) != nil {
				return // the others would be refused too
			}
		}
	}
}

// Copy copies the records of a cluster that the destination lacks, and returns the number of records
// in the source. It needs no anchor, because copying does not make a record trusted. Errors wrap
// snapshot.ErrStore.
func Copy(ctx context.Context, from, to snapshot.Store, cluster string) (int, error) {
	source, err := Read(ctx, from, cluster, "")
	if err != nil || len(source.Records) == 0 {
		return 0, err
	}
	target, err := Read(ctx, to, cluster, "")
	if err == nil {
		err = target.Put(ctx, to, source.Records...)
	}
	if err != nil {
		return 0, err
	}
	return len(source.Records), nil
}

// Revoked returns the signers that the anchor has revoked, sorted.
func (l *Ledger) Revoked() (signers []string) {
	for _, r := range l.Records {
		if r.Kind == Revocation && r.Signer == l.Anchor && r.Subject != l.Anchor {
			signers = append(signers, r.Subject)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(signers)))
}

// Trusted returns the anchor, and then the signers to which a chain of endorsements leads from it.
// A chain does not pass through a revoked signer.
func (l *Ledger) Trusted() []string {
	revoked := l.Revoked()
	trusted := []string{l.Anchor}
	for i := 0; i < len(trusted); i++ {
		for _, r := range slices.Backward(l.Records) {
			if r.Kind == Endorsement && r.Signer == trusted[i] && !slices.Contains(trusted, r.Subject) && !slices.Contains(revoked, r.Subject) {
				trusted = append(trusted, r.Subject)
			}
		}
	}
	return trusted
}

// Anchored returns the trusted signers that the anchor itself has endorsed.
func (l *Ledger) Anchored() (signers []string) {
	trusted := l.Trusted()
	for _, r := range l.Records {
		if r.Kind == Endorsement && r.Signer == l.Anchor && slices.Contains(trusted, r.Subject) {
			signers = append(signers, r.Subject)
		}
	}
	return signers
}

// Find returns the records of a kind that a trusted signer has signed, the newest first.
func (l *Ledger) Find(kind Kind) []*Record {
	trusted := l.Trusted()
	return slices.DeleteFunc(slices.Clone(l.Records), func(r *Record) bool { return r.Kind != kind || !slices.Contains(trusted, r.Signer) })
}
