package volumes

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// errTaken means that a path has the config of another repository, which has another master key.
var errTaken = errors.New("it differs from the config in the source")

// claimPath returns the path for the copy of a repository, and the objects that it had before.
func (o CopyOptions) claimPath(ctx context.Context, from string, config []byte) (to string, present map[string]int64, err error) {
	present, err = o.claim(ctx, from, from, config)
	if !errors.Is(err, errTaken) {
		return from, present, err
	}
	if _, err := o.Signer(); err != nil { // each record must name the other path, and data without records is of no use
		return "", nil, err
	}
	to = fmt.Sprintf("%s%.4x", from, sha256.Sum256(config))
	present, err = o.claim(ctx, from, to, config)
	if errors.Is(err, errTaken) { // no other repository has this path
		return "", nil, fmt.Errorf("%w, so it is damaged. Delete that object, and run the command again", err)
	}
	return to, present, err
}

// claim makes sure that a path has the config of a repository, and returns the objects that it had before.
func (o CopyOptions) claim(ctx context.Context, from, to string, config []byte) (present map[string]int64, err error) {
	if err := o.checkConfig(ctx, to, config); err != nil && !errors.Is(err, snapshot.ErrNotExist) {
		return nil, err
	}
	if present, err = list(ctx, o.To, to+"/"); err != nil {
		return nil, err
	}
	if present[to+damagedMarker] > 0 {
		return nil, storeio.Error(o.To, fmt.Errorf("%s: %w", to, restic.ErrDamaged))
	}
	if present[to+configObject] > 0 {
		return present, o.checkConfig(ctx, to, config)
	}
	keys, err := o.listMissing(ctx, from, to, keysDir, present)
	if err != nil {
		return nil, err
	}
	return present, o.create(ctx, keys, from, to, config)
}

// create gives a path the keys and the config of a repository. A node may create its own repository there at the same time.
// The first config wins, and the other side removes its keys.
func (o CopyOptions) create(ctx context.Context, keys map[string]int64, from, to string, config []byte) error {
	if err := o.copyObjects(ctx, keys, from, to, func(int64) {}); err != nil {
		return err
	}
	err := storeio.PutVerified(ctx, o.To, to+configObject, config, maxObject)
	if !errors.Is(err, snapshot.ErrExist) {
		return err
	}
	taken := o.checkConfig(ctx, to, config)
	if taken == nil { // another run of the same copy needs the same keys
		return nil
	}
	if !errors.Is(taken, errTaken) {
		return errors.Join(err, taken)
	}
	for name := range keys {
		if err := o.To.Delete(ctx, to+name[len(from):]); err != nil && !errors.Is(err, snapshot.ErrNotExist) {
			return storeio.Error(o.To, err)
		}
	}
	return taken
}

func (o CopyOptions) checkConfig(ctx context.Context, repository string, want []byte) error {
	config, err := storeio.Get(ctx, o.To, repository+configObject, maxObject)
	if err != nil {
		return storeio.Error(o.To, err)
	}
	if !bytes.Equal(config, want) {
		return storeio.Error(o.To, fmt.Errorf("%s: %w", repository+configObject, errTaken))
	}
	return nil
}
