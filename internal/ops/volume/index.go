package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// ReadIndex lists the backups in the stores of h. The default is the kit's cluster, or this host's.
func ReadIndex(ctx context.Context, h *host.Host, cluster string) (*volumes.Index, error) {
	if k := h.Kit(); k != nil {
		cluster = cmp.Or(cluster, k.Cluster)
	}
	if cluster == "" {
		if cluster = h.ClusterID(ctx); cluster == "" {
			return nil, host.Usagef("this host is not in a swarm: name the swarm with --kit or --cluster")
		}
	}
	stores, err := h.Stores()
	if err != nil {
		return nil, err
	}
	trusted, err := h.TrustedSigners()
	if err != nil {
		return nil, err
	}
	return volumes.Read(ctx, stores, cluster, trusted)
}

// Source describes which backups are read, and with what.
type Source struct {
	Identities host.Identities
	// At, if set, chooses the newest backups that had finished by then.
	At time.Time
	// AnySigner accepts every backup on a host that has no trusted signers.
	AnySigner bool
}

// ErrUnknownSigner means that it is not known who has signed a backup.
var ErrUnknownSigner = errors.New("this host has no trusted signers, so the backup could be forged")

// password returns the password of a backup's repository, if the backup can be trusted.
func (s Source) password(ctx context.Context, h *host.Host, index *volumes.Index, b *volumes.Backup) (string, error) {
	if len(h.Config.TrustedSigners) == 0 && !s.AnySigner && !h.IsOwnSigner(b.Signer) {
		return "", ErrUnknownSigner
	}
	identities, err := h.Identities(s.Identities)
	if err != nil {
		return "", err
	}
	if identities == nil {
		return "", host.KeyError{Err: ErrNoIdentity}
	}
	return index.Password(ctx, b, identities)
}

// ErrNoIdentity means that neither a kit nor an identity was given.
var ErrNoIdentity = errors.New("the backups of volumes are encrypted")

// List returns the backups of the named services, or of all, and what was ignored. It needs no identity.
func List(ctx context.Context, h *host.Host, cluster string, services []string) (all []*volumes.Backup, warnings []string, err error) {
	index, err := ReadIndex(ctx, h, cluster)
	if err != nil {
		return nil, nil, err
	}
	if len(services) == 0 {
		services = []string{""}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(services))) {
		found, err := index.All(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		if len(found) == 0 && name != "" {
			return nil, index.Warnings, fmt.Errorf("service %s: %w", name, ErrNoBackup)
		}
		all = append(all, found...)
	}
	return all, index.Warnings, nil
}

// checkStored verifies that the store still has the restic snapshots of a backup.
func checkStored(ctx context.Context, b *volumes.Backup) error {
	for _, id := range b.SnapshotIDs() {
		if _, err := volumes.FindSnapshot(ctx, b.Store, b.Repository, id); err != nil {
			return err
		}
	}
	return nil
}
