package delta

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Base is the snapshot that a chain begins with.
type Base struct {
	Cluster string
	// Timeline is the ID of its timeline. Empty means snapshot.InitialTimeline.
	Timeline string
	Time     time.Time // when it was taken
	// Tail is its last committed entry and those after it, see TailOf.
	Tail []Point
	// Identified is true if the snapshot has a snapshot.Manifest.Committed. Its timeline is then one
	// history, in which an index and a term identify an entry.
	Identified bool
}

// TailOf returns the last committed entry of a log and those after it. Errors come from
// raftlog.Log.Entries.
func TailOf(log *raftlog.Log) ([]Point, error) {
	compacted := log.RaftSnapshot()
	commit := max(min(log.HardState().Commit, log.LastIndex()), compacted.Index)
	var tail []Point
	for e, err := range log.PlainEntries(commit) {
		if err != nil {
			return nil, err
		}
		tail = append(tail, PointOf(e))
	}
	if len(tail) == 0 || tail[0].Index > commit {
		tail = slices.Insert(tail, 0, Point{Index: compacted.Index, Term: compacted.Term})
	}
	return tail, nil
}

// ResolveOptions select the chain to read. To, Trusted and Roots are optional.
type ResolveOptions struct {
	Base Base
	To   PointInTime
	With *snapshot.Identities
	// Trusted lists verifiers. Each delta's signature must match one of them.
	Trusted []string
	// Roots lists CAs. Each signer must be authenticated by a manager with a certificate from one of
	// them.
	Roots []*x509.Certificate
	// ScratchDir holds the plaintext, in an unnamed file.
	ScratchDir string
}

// Resolve fetches the deltas that continue a snapshot. A delta that is missing, forged or damaged is
// not an error: unless another has its entries, the chain ends there with a Break. Errors come from
// the store and ScratchDir.
func Resolve(ctx context.Context, s snapshot.Store, o ResolveOptions) (*Chain, error) {
	if len(o.Base.Tail) == 0 {
		return nil, errors.New("resolve deltas: the snapshot has no last entry")
	}
	listed, err := listRange(ctx, s, Log(o.Base.Cluster, o.Base.Timeline), o.Base.Tail[0].Index+1, o.To)
	if err != nil {
		return nil, err
	}
	r := &resolver{ResolveOptions: o, store: s, listed: listed}
	wanted := slices.DeleteFunc(slices.Clone(listed), func(d Stored) bool { return o.To.Precedes(d.First, d.From) })
	merges := newMerges(wanted, o.To)
	few := slices.DeleteFunc(slices.Clone(wanted), func(d Stored) bool { return merges.covering(d.Name) != nil })
	c, err := r.resolve(ctx, few)
	isLater := func(d Stored) bool {
		return (d.Last > c.Last.Index || d.Leadership > c.leadership) && o.To.holdsAll(d.Name)
	}
	if err != nil || len(few) == len(wanted) || !slices.ContainsFunc(wanted, isLater) {
		return c, err
	}
	// Small deltas may reach the target, because a merged delta may be bad or belong to another
	// history.
	if err := c.Close(); err != nil {
		return nil, err
	}
	return r.resolve(ctx, wanted)
}

type resolver struct {
	ResolveOptions
	store    snapshot.Store
	listed   []Stored
	refused  map[Name]error
	endorsed sync.Map // the signers that Roots authenticate
}

func (r *resolver) resolve(ctx context.Context, deltas []Stored) (*Chain, error) {
	scratch, err := durable.Scratch(r.ScratchDir)
	if err != nil {
		return nil, err
	}
	t := newTree(r.Base, linkReader{scratch: scratch})
	var tip *link
	if err = r.grow(ctx, t, deltas); err == nil {
		tip, err = t.tip()
	}
	if err != nil {
		return nil, errors.Join(err, scratch.Close())
	}
	c := &Chain{Last: tip.last, Time: tip.time, leadership: tip.name.Leadership, links: tip.path(), scratch: scratch, Complete: r.isComplete(tip)}
	c.Ambiguous = t.hasRival(tip)
	if !c.Complete {
		c.Break = r.findBreak(tip)
	}
	return c, nil
}

// grow fetches the deltas into the tree, up to the first gap.
func (r *resolver) grow(ctx context.Context, t *tree, deltas []Stored) error {
	r.refused = map[Name]error{}
	for some := range slices.Chunk(deltas, maxRequests) {
		if some[0].First > t.reach+1 {
			break
		}
		for _, d := range inParallel(some, func(d Stored) opened { return r.open(ctx, d.Name) }) {
			if errors.Is(d.err, snapshot.ErrStore) || errors.Is(d.err, snapshot.ErrPlugin) { // the delta may be intact
				return d.err
			}
			if d.err == nil {
				if d.err = t.add(d, r.To); d.err != nil && !errors.Is(d.err, ErrDamaged) {
					return d.err
				}
			}
			if d.err != nil {
				r.refused[d.name] = d.err
			}
		}
	}
	return nil
}

// opened is a decrypted delta, or the reason why there is none.
type opened struct {
	name   Name
	header Header
	packed []byte
	err    error
}

func (r *resolver) open(ctx context.Context, name Name) opened {
	d, err := Load(ctx, r.store, name, r.Trusted)
	if err != nil {
		return opened{name: name, err: err}
	}
	o := opened{name: name, header: Header{Prev: d.Prev, Last: d.Last, Committed: d.Committed, Size: d.Size}}
	if err = r.checkEndorsement(d); err == nil {
		o.packed, err = d.decrypt(r.With)
	}
	if err != nil {
		o.err = fmt.Errorf("%s: %w", name, err)
	}
	return o
}

func (r *resolver) checkEndorsement(d *Delta) error {
	if len(r.Roots) == 0 {
		return nil
	}
	if d.Endorsement == nil {
		return ErrNotEndorsed
	}
	key := [...]string{d.Signer, d.Endorsement.Certificates, string(d.Endorsement.Signature)}
	if _, known := r.endorsed.Load(key); known {
		return nil
	}
	err := d.Endorsement.check(d.Signer, r.Base.Cluster, r.Roots)
	if err == nil {
		r.endorsed.Store(key, true)
	}
	return err
}

// isComplete reports whether the entry after tip is known to come after the requested point in time.
func (r *resolver) isComplete(tip *link) bool {
	next := tip.last.Index + 1
	if r.To.Time.IsZero() {
		return r.To.Precedes(next, time.Time{})
	}
	complete := false
	for _, d := range r.listed {
		if d.First > next || d.Last < next {
			continue
		}
		if r.refused[d.Name] != nil {
			return next <= tip.name.Last
		}
		complete = complete || d.From.Add(time.Millisecond).After(r.To.Time) || (d.First < next && !r.To.holdsAll(d.Name))
	}
	return complete
}

// findBreak looks for deltas that are later than tip and could not be used. Deltas of a deposed leader
// or of an ended history do not count as later.
func (r *resolver) findBreak(tip *link) error {
	var why error
	next := tip.last.Index + 1
	for _, d := range r.listed {
		beyond := (d.Last >= next && d.Leadership >= tip.name.Leadership) || (d.Leadership > tip.name.Leadership && r.refused[d.Name] != nil)
		if !beyond || d.Until.Before(tip.time.Truncate(time.Millisecond)) {
			continue
		}
		if refused := r.refused[d.Name]; refused != nil && d.First <= next {
			why = refused
			break
		}
		if why == nil {
			why = fmt.Errorf("%w, or the swarm was recovered: %s does not follow from it", ErrMissing, d.Name)
		}
	}
	if why == nil {
		return nil
	}
	return fmt.Errorf("the shipped log ends at index %d, %s: %w", tip.last.Index, units.Timestamp(tip.time), why)
}

// maxRequests is how many requests run at once: enough to hide a store's latency.
const maxRequests = 16

// inParallel returns the results of work in the order of its inputs.
func inParallel[T, R any](inputs []T, work func(T) R) []R {
	results := make([]R, len(inputs))
	var running sync.WaitGroup
	for i, input := range inputs {
		running.Go(func() { results[i] = work(input) })
	}
	running.Wait()
	return results
}
