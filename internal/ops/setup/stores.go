package setup

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// stores returns the stores of the plan before anything is written. Their credentials are files in memory.
func (p *Plan) stores() ([]config.Store, error) {
	stores := slices.Clone(p.Config.Stores)
	for _, f := range p.Files {
		if f.Kind != Secret {
			continue
		}
		path, err := host.MemoryFile(f.data)
		if err != nil {
			return nil, err
		}
		replacePath(stores, f.Path, cmp.Or(path, os.DevNull))
	}
	return stores, nil
}

func replacePath(stores []config.Store, old, path string) {
	for i := range stores {
		for _, field := range []*string{&stores[i].CredentialsFile, &stores[i].CAFile} {
			if *field == old {
				*field = path
			}
		}
	}
}

// checkDeletion only warns, because a manager's snapshots work with keys that may not delete.
func (r *run) checkDeletion(ctx context.Context, store snapshot.Store) {
	bucket, isBucket := store.(*s3.Store)
	if !isBucket {
		return
	}
	var denied []string
	for _, prefix := range r.dataPrefixes() {
		if bucket.DeniesDeletion(ctx, prefix) {
			denied = append(denied, prefix)
		}
	}
	if len(denied) > 0 {
		r.warnf("the keys of %s may not delete below %s. Allow s3:DeleteObject there, because backups of data need it for restic's locks and for the retention",
			store.URL(), strings.Join(denied, " and "))
	}
}

// dataPrefixes returns where the backups of data delete with this node's keys.
func (r *run) dataPrefixes() (prefixes []string) {
	if r.manager.HasVolumes {
		prefixes = append(prefixes, volumes.ClusterIndexPrefix(r.node.ClusterID))
	}
	if r.restic.Path != "" {
		prefixes = append(prefixes, cmp.Or(r.result.Prefix, volumes.HostPrefix(r.node.ClusterID, r.node.Hostname)))
	}
	return prefixes
}
