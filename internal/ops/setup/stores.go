package setup

import (
	"cmp"
	"os"
	"slices"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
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
