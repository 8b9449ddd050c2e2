package volumes

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	maxObject   = 1 << 20 // bytes of a record, or of a restic snapshot file
	maxRequests = 8
	// maxClockSkew is how far the clock of a manager may be ahead.
	maxClockSkew = 5 * time.Minute
)

// Index is a listing of the backups of one cluster. It is not safe for concurrent use.
type Index struct {
	// Warnings name the stores and records that could not be used.
	Warnings []string

	cluster string
	trusted []string
	series  map[string][]entry // by SERVICE/NODE, the newest first
}

type entry struct {
	store  snapshot.Store
	object string
}

// Read lists the records in the stores, and fails only if all stores fail. With no trusted signers,
// every correctly signed record is accepted. Errors wrap snapshot.ErrStore.
func Read(ctx context.Context, stores []snapshot.Store, cluster string, trusted []string) (*Index, error) {
	x, prefix := &Index{cluster: cluster, trusted: trusted, series: map[string][]entry{}}, indexPrefix+cluster+"/"
	var failed []error
	for _, store := range stores {
		for o, err := range store.List(ctx, prefix) {
			if err != nil {
				failed = append(failed, storeError(store, err))
				x.Warnings = append(x.Warnings, storeError(store, err).Error())
				break
			}
			if parts := strings.Split(strings.TrimPrefix(o.Name, prefix), "/"); len(parts) == 3 && strings.HasSuffix(o.Name, recordSuffix) {
				key := parts[0] + "/" + parts[1]
				x.series[key] = append(x.series[key], entry{store, o.Name})
			}
		}
	}
	if len(failed) > 0 && len(failed) == len(stores) {
		return nil, errors.Join(failed...)
	}
	for _, entries := range x.series {
		slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(b.object, a.object) })
	}
	return x, nil
}

func storeError(s snapshot.Store, err error) error {
	return fmt.Errorf("%w %s: %w", snapshot.ErrStore, s.URL(), err)
}

// Newest returns the newest backup of each service on each node that had finished by a time. An empty
// service means all, and the zero time means now. Of two copies it returns the one in the earlier store.
func (x *Index) Newest(ctx context.Context, service string, by time.Time) ([]*Backup, error) {
	by = cmp.Or(by, time.Now().Add(maxClockSkew))
	return x.load(ctx, service, true, func(b *Backup) bool { return !b.Finished.After(by) })
}

// All returns each copy of each backup, ordered by service and node, the newest first.
func (x *Index) All(ctx context.Context, service string) ([]*Backup, error) {
	return x.load(ctx, service, false, func(*Backup) bool { return true })
}

func (x *Index) load(ctx context.Context, service string, onlyFirst bool, fits func(*Backup) bool) ([]*Backup, error) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(x.series)), func(key string) bool { return service != "" && !strings.HasPrefix(key, service+"/") })
	found, ignored := make([][]*Backup, len(keys)), make([][]string, len(keys))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxRequests)
	for i, key := range keys {
		g.Go(func() error {
			entries := x.series[key]
			for j, e := range entries {
				data, err := get(ctx, e.store, e.object)
				if errors.Is(err, snapshot.ErrNotExist) { // it has just expired
					continue
				} else if err != nil && j+1 < len(entries) && entries[j+1].object == e.object { // another store has a copy
					ignored[i] = append(ignored[i], storeError(e.store, err).Error())
					continue
				} else if err != nil {
					return storeError(e.store, err)
				}
				if b, err := x.open(e, data); err != nil {
					ignored[i] = append(ignored[i], fmt.Sprintf("the record %s in %s is ignored: %v", e.object, e.store.URL(), err))
				} else if fits(b) {
					if found[i] = append(found[i], b); onlyFirst {
						break
					}
				}
			}
			return nil
		})
	}
	err := g.Wait()
	x.Warnings = slices.Compact(slices.Sorted(slices.Values(append(x.Warnings, slices.Concat(ignored...)...))))
	return slices.Concat(found...), err
}

func (x *Index) open(e entry, data []byte) (*Backup, error) {
	b, err := parse(data)
	switch {
	case err != nil:
		return nil, err
	case b.object() != e.object:
		return nil, errOtherBackup
	case len(x.trusted) > 0 && !slices.Contains(x.trusted, b.Signer):
		return nil, errUntrusted
	}
	b.Store = e.store
	return b, nil
}

func get(ctx context.Context, s snapshot.Store, name string) ([]byte, error) {
	body, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, maxObject))
}

// Password decrypts the password of a backup's repository. After the recipients change, the new
// identity can decrypt it only from newer records. It may return snapshot.ErrNoIdentity.
func (x *Index) Password(ctx context.Context, b *Backup, with *snapshot.Identities) (string, error) {
	password, err := b.decryptKey(with)
	if errors.Is(err, snapshot.ErrNoIdentity) {
		newest, _ := x.Newest(ctx, "", time.Time{}) // the first error is more informative
		for _, other := range newest {
			if other.Repository == b.Repository {
				if password, err := other.decryptKey(with); err == nil {
					return password, nil
				}
			}
		}
	}
	if err != nil {
		return "", fmt.Errorf("decrypt the key of backup %s: %w", b.Name(), err)
	}
	return password, nil
}

// ErrNotStored means that a store does not have a restic snapshot.
var ErrNotStored = errors.New("the restic snapshot is not in the store")

// FindSnapshot reads the restic snapshot whose ID begins with prefix, verifies its hash, and returns
// the full ID. It may return ErrNotStored.
func FindSnapshot(ctx context.Context, s snapshot.Store, repository, prefix string) (string, error) {
	dir := repository + "/snapshots/"
	var ids []string
	for o, err := range s.List(ctx, dir+prefix) {
		var data []byte
		if err == nil {
			data, err = get(ctx, s, o.Name)
		}
		if err != nil {
			return "", storeError(s, err)
		}
		if id := fmt.Sprintf("%x", sha256.Sum256(data)); o.Name == dir+id {
			ids = append(ids, id)
		}
	}
	if len(ids) != 1 || prefix == "" {
		return "", storeError(s, fmt.Errorf("%s%s: %w", dir, prefix, ErrNotStored))
	}
	return ids[0], nil
}

// Put completes the IDs of a backup's restic snapshots, signs its record, stores it, and reads it back.
// It returns ErrNotStored if the node has written to another store.
func Put(ctx context.Context, s snapshot.Store, b *Backup, signingKey string) (err error) {
	b.Parts, b.Store = slices.Clone(b.Parts), s
	for _, id := range b.snapshotFields() {
		if *id, err = FindSnapshot(ctx, s, b.Repository, *id); err != nil {
			return err
		}
	}
	signed, err := b.sign(signingKey)
	if err != nil {
		return err
	}
	if err := s.Put(ctx, b.object(), func(w io.Writer) error { _, err := w.Write(signed); return err }); err != nil {
		return storeError(s, err)
	}
	stored, err := get(ctx, s, b.object())
	if err == nil && !slices.Equal(stored, signed) {
		err = fmt.Errorf("%s differs from what was written", b.object())
	}
	if err != nil {
		return storeError(s, err)
	}
	return nil
}

// IsLocked reports whether the store would refuse to remove the record of a backup.
func IsLocked(ctx context.Context, b *Backup) (bool, error) {
	locker, ok := b.Store.(snapshot.Locker)
	if !ok {
		return false, nil
	}
	until, err := locker.LockedUntil(ctx, b.object())
	if err != nil {
		return false, storeError(b.Store, err)
	}
	return until.After(time.Now()), nil
}

// Delete removes the record of a backup. It returns snapshot.ErrLocked if the record is locked.
func Delete(ctx context.Context, b *Backup) error {
	if err := b.Store.Delete(ctx, b.object()); err != nil {
		return storeError(b.Store, err)
	}
	return nil
}
