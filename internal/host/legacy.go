package host

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// ConfigFile is the configuration file that was named, if one was.
type ConfigFile struct{ Path string }

// Load reads the file. Without one it returns the defaults.
func (f *ConfigFile) Load() (config.Config, error) {
	cfg, err := config.Load(f.ConfigPath())
	if f.IsDefault() && errors.Is(err, fs.ErrNotExist) {
		return config.Default(), nil
	}
	if err != nil {
		return cfg, UsageError{err}
	}
	return cfg, nil
}

// IsDefault reports whether nobody named a file.
func (f *ConfigFile) IsDefault() bool { return f.Path == "" && os.Getenv("SWARMDR_CONFIG") == "" }

// ConfigPath returns the file that Load reads.
func (f *ConfigFile) ConfigPath() string {
	return cmp.Or(f.Path, os.Getenv("SWARMDR_CONFIG"), config.DefaultPath)
}

// DockerURL is the docker host of this manager that was named, if one was.
type DockerURL struct{ URL string }

// Resolve returns the docker host of this manager.
func (h *DockerURL) Resolve(cfg config.Config) string {
	return cmp.Or(h.URL, os.Getenv("DOCKER_HOST"), cfg.Host)
}

// StateDir returns the state directory, and creates it if it is missing. Files
// without names hold plaintext there.
func StateDir(cfg config.Config) (string, error) {
	if err := durable.MkdirAll(cfg.StateDir); err != nil {
		return "", fmt.Errorf("create state directory: %w", err)
	}
	return cfg.StateDir, nil
}
