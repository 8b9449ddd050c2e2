package setup

import (
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/config"
)

// withStores calls use with the stores of the plan before anything is written. Their
// credentials are files in memory until use returns.
func (p *Plan) withStores(use func([]config.Store) error) error {
	stores := slices.Clone(p.Config.Stores)
	for _, f := range p.Files {
		if f.Kind != Secret {
			continue
		}
		fd, err := unix.MemfdCreate("credentials", unix.MFD_CLOEXEC)
		if err != nil {
			return fmt.Errorf("hold credentials in memory: %w", err)
		}
		memory := os.NewFile(uintptr(fd), fmt.Sprintf("/proc/self/fd/%d", fd))
		defer memory.Close()
		if _, err := memory.Write(f.data); err != nil {
			return fmt.Errorf("hold credentials in memory: %w", err)
		}
		replacePath(stores, f.Path, memory.Name())
	}
	return use(stores)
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
