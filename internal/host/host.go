// Package host opens what commands and the agent work with on this machine: the
// configuration, keys, stores, snapshots, the swarm directory, the engine and the lock.
//
//	h, err := host.Open(host.Options{})
//	defer h.Close()
//	key, err := h.UnlockKey(ctx)
//	store, err := h.Store()
package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Options are what the command line named. An empty field is taken from the environment or
// the configuration.
type Options struct {
	ConfigFile string
	DockerHost string
	// KeyFile and KeyCommand are the source of the unlock key: a file or credential:NAME of
	// systemd, or a command for sh -c. The key itself is never an argument.
	KeyFile, KeyCommand string
	// Stores are URLs. A store that the configuration also has gets its settings from there.
	Stores []string
	// Version is the version of this program.
	Version string
	// Notice, if set, receives lines for the operator, such as warnings.
	Notice func(text string)
}

// ConfigPath returns the configuration file that Open reads.
func (o Options) ConfigPath() string {
	return cmp.Or(o.ConfigFile, os.Getenv("SWARMDR_CONFIG"), config.DefaultPath)
}

// UsesDefaultConfig reports whether no configuration file was named. The default file may
// be missing.
func (o Options) UsesDefaultConfig() bool {
	return o.ConfigFile == "" && os.Getenv("SWARMDR_CONFIG") == ""
}

// Host is this machine under one configuration. It opens nothing until a method needs it.
// Its methods may be called concurrently.
type Host struct {
	// Config must not be changed: use WithConfig.
	Config config.Config

	options   Options
	engine    *sharedEngine
	cachedKey *unlock.Key // see CacheUnlockKey
}

type sharedEngine struct {
	sync.Mutex
	client *engine.Client
}

// Open reads the configuration. It returns a UsageError if the file is invalid, or was
// named and is missing.
func Open(o Options) (*Host, error) {
	cfg, err := config.Load(o.ConfigPath())
	if o.UsesDefaultConfig() && errors.Is(err, fs.ErrNotExist) {
		cfg, err = config.Default(), nil
	}
	if err != nil {
		return nil, UsageError{err}
	}
	return New(cfg, o), nil
}

// New returns a Host for a configuration that has been read already.
func New(cfg config.Config, o Options) *Host {
	o.DockerHost = cmp.Or(o.DockerHost, os.Getenv("DOCKER_HOST"), cfg.Host)
	return &Host{Config: cfg, options: o, engine: &sharedEngine{}}
}

// WithConfig returns the same host under another configuration. It keeps the docker host,
// and shares the engine's client with h.
func (h *Host) WithConfig(cfg config.Config) *Host {
	other := *h
	other.Config = cfg
	return &other
}

// Options returns the options of h, with DockerHost resolved.
func (h *Host) Options() Options { return h.options }

// DockerHost returns the URL of this host's engine. It is empty for the default socket.
func (h *Host) DockerHost() string { return h.options.DockerHost }

// Noticef passes a line to Options.Notice.
func (h *Host) Noticef(format string, args ...any) {
	if h.options.Notice != nil {
		h.options.Notice(fmt.Sprintf(format, args...))
	}
}

// Engine returns the client of this host's engine, the same one on each call. It sends no
// request. Close closes it.
func (h *Host) Engine() (*engine.Client, error) {
	h.engine.Lock()
	defer h.engine.Unlock()
	var err error
	if h.engine.client == nil {
		h.engine.client, err = engine.Connect(h.DockerHost(), engine.Options{})
	}
	return h.engine.client, err
}

// Close closes the idle connections to the engine.
func (h *Host) Close() {
	h.engine.Lock()
	defer h.engine.Unlock()
	if h.engine.client != nil {
		h.engine.client.Close()
	}
}

// StateDir returns the state directory, and creates it if it is missing. Unnamed files
// hold plaintext there.
func (h *Host) StateDir() (string, error) { return StateDir(h.Config) }

// LeaseSeenFile returns the file in which this host records its observations of the lease.
func (h *Host) LeaseSeenFile() string { return filepath.Join(h.Config.StateDir, "lease-seen.json") }

func (h *Host) key() *UnlockKey {
	return &UnlockKey{File: h.options.KeyFile, Command: h.options.KeyCommand, held: h.cachedKey}
}

// UnlockKey reads the key, again on each call. It returns the zero key if no source is named.
func (h *Host) UnlockKey(ctx context.Context) (unlock.Key, error) { return h.key().Read(ctx, h.Config) }

// UnlockKeyFile returns the file that holds the unlock key, or "" if none does.
func (h *Host) UnlockKeyFile() string { return h.key().FileIn(h.Config) }

// CacheUnlockKey keeps a key that is a credential of systemd.
func (h *Host) CacheUnlockKey(ctx context.Context) error {
	k := h.key()
	err := k.Hold(ctx, h.Config)
	h.cachedKey = k.held
	return err
}

// Store opens the first store, the one that is read.
func (h *Host) Store() (snapshot.Store, error) { return (&Stores{h.options.Stores}).Open(h.Config) }

// Stores opens every store.
func (h *Host) Stores() ([]snapshot.Store, error) {
	return (&Stores{h.options.Stores}).OpenAll(h.Config)
}

// StoreConfigs returns the settings of the stores that Stores opens.
func (h *Host) StoreConfigs() []config.Store { return (&Stores{h.options.Stores}).Chosen(h.Config) }

// WithStores returns the same host with other stores. Without URLs, they are the configured ones.
func (h *Host) WithStores(urls ...string) *Host {
	other := *h
	other.options.Stores = urls
	return &other
}

// FindSnapshot finds a snapshot by its name, or the latest one.
func (h *Host) FindSnapshot(ctx context.Context, store snapshot.Store, name string, of Latest) (snapshot.Found, error) {
	return of.Find(ctx, h.Config, store, name)
}

// OpenSnapshot fetches a snapshot from the first store. Close it when done.
func (h *Host) OpenSnapshot(ctx context.Context, r SnapshotRef) (*OpenedSnapshot, error) {
	r.Stores.URLs = h.options.Stores
	return r.Open(ctx, h.Config)
}

// LoadSnapshot reads the manifest of a snapshot in the first store.
func (h *Host) LoadSnapshot(ctx context.Context, r SnapshotRef) (*FoundSnapshot, error) {
	r.Stores.URLs = h.options.Stores
	return r.Find(ctx, h.Config)
}

// SwarmDir finds this manager's swarm directory.
func (h *Host) SwarmDir(ctx context.Context) (string, error) {
	return SwarmDir(ctx, h.Config, h.DockerHost())
}

// ReportedDir returns the configured swarm directory, or the one that dockerd reports.
func (h *Host) ReportedDir(ctx context.Context) (string, error) {
	return ReportedDir(ctx, h.Config, h.DockerHost())
}

// Lock takes the lock of this manager.
func (h *Host) Lock(ctx context.Context, wait time.Duration) (*os.File, error) {
	return Lock(ctx, h.Config, wait)
}

// TrustedSigners returns the signers whose snapshots are accepted.
func (h *Host) TrustedSigners() ([]string, error) { return TrustedSigners(h.Config) }

// Signer returns this host's signing key.
func (h *Host) Signer() (string, error) { return Signer(h.Config) }

// OwnSigner returns the public half of this host's signing key.
func (h *Host) OwnSigner() (string, error) { return OwnSigner(h.Config) }

// LearnSigner keeps the signer of another manager.
func (h *Host) LearnSigner(signer string) (isNew bool, err error) {
	return LearnSigner(h.Config, signer)
}

// VerifierFile is the file with the public half of this host's signing key.
func (h *Host) VerifierFile() string { return VerifierFile(h.Config) }
