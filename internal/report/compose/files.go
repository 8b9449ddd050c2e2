package compose

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// SwarmOf decodes the objects that a Compose file may refer to.
func SwarmOf(state *raftlog.State) (Swarm, error) {
	services, err1 := valuesOf[*api.Service](state, raftlog.KindService)
	networks, err2 := valuesOf[*api.Network](state, raftlog.KindNetwork)
	secrets, err3 := valuesOf[*api.Secret](state, raftlog.KindSecret)
	configs, err4 := valuesOf[*api.Config](state, raftlog.KindConfig)
	return Swarm{Services: services, Networks: networks, Secrets: secrets, Configs: configs}, errors.Join(err1, err2, err3, err4)
}

func valuesOf[T api.StoreObject](state *raftlog.State, kind raftlog.Kind) ([]T, error) {
	var values []T
	for _, o := range state.OfKind(kind) {
		value, err := o.Value()
		if err != nil {
			return nil, err
		}
		v, ok := value.(T)
		if !ok {
			return nil, fmt.Errorf("decode %s: got a %T", o, value)
		}
		values = append(values, v)
	}
	return values, nil
}

// Write creates dir with the files of the project, completely or not at all.
func (p *Project) Write(dir string) error {
	return durable.CreateDir(dir, func(partial string) error {
		for _, f := range append([]File{{Path: FileName, Data: p.YAML}}, p.Files...) {
			path := filepath.Join(partial, f.Path)
			if err := durable.MkdirAll(filepath.Dir(path)); err != nil {
				return err
			}
			if err := durable.CreateSecret(path, f.Data); err != nil {
				return err
			}
		}
		return nil
	})
}
