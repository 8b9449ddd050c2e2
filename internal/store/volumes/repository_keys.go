package volumes

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const keysDir = "/keys/"

// Key is the key file of a repository that restic should open. The zero value leaves the choice to restic.
type Key struct {
	ID     string
	IsFast bool
}

// FindKey returns a key file that is intact, and a fast one if there is any. restic itself would give up at a damaged one.
// count includes the damaged files.
func FindKey(ctx context.Context, s snapshot.Store, repository string) (key Key, count int, failed error) {
	names, err := list(ctx, s, repository+keysDir)
	if err != nil {
		return Key{}, 0, err
	}
	maps.DeleteFunc(names, func(name string, _ int64) bool { return !IsNamedByHash(name) })
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(names))) { // a fast key sorts last
		one, err := ReadKey(ctx, s, repository, path.Base(name))
		if one.IsFast {
			return one, len(names), nil
		}
		if one.ID != "" {
			key = one
		}
		failed = errors.Join(failed, err)
	}
	return key, len(names), failed
}

// ReadKey returns the zero value for a key file that is damaged.
func ReadKey(ctx context.Context, s snapshot.Store, repository, id string) (Key, error) {
	file, err := storeio.Get(ctx, s, repository+keysDir+id, maxObject)
	if err != nil || restic.ID(file) != id {
		return Key{}, err
	}
	return Key{id, restic.IsFastKey(file)}, nil
}

// KeyHint returns the value for restic.Repository.KeyHint.
func KeyHint(ctx context.Context, s snapshot.Store, repository string) string {
	key, _, _ := FindKey(ctx, s, repository) // restic reports a store that fails
	return key.ID
}

// AddFastKey stores a second key file for r, which is in s. scratch is an empty directory.
func AddFastKey(ctx context.Context, s snapshot.Store, r *restic.Repository, scratch string) (Key, error) {
	config, err := storeio.Get(ctx, s, r.Path+configObject, maxObject)
	if err != nil {
		return Key{}, storeio.Error(s, err)
	}
	file, err := r.NewFastKey(ctx, config, scratch)
	if err != nil {
		return Key{}, err
	}
	if err := storeio.PutVerified(ctx, s, r.Path+keysDir+restic.ID(file), file, maxObject); err != nil {
		return Key{}, err
	}
	return Key{restic.ID(file), true}, nil
}
