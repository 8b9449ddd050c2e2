// Package host gives commands and the agent access to this machine's resources:
// the configuration, keys, stores, snapshots, the swarm directory, dockerd and the
// lock.
//
//	h, err := host.Open(host.Options{})
//	defer h.Close()
//	key, err := h.UnlockKey(ctx)
//	store, err := h.Store()
package host

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Options are the settings from the command line. An empty field is taken from the environment or the
// configuration.
type Options struct {
	ConfigFile string
	DockerHost string
	// KeyFile and KeyCommand are the source of the unlock key: a file or a systemd credential:NAME, or
	// a command for sh -c. The key itself is never an argument.
	KeyFile, KeyCommand string
	// Stores are URLs. A store that is also in the configuration gets its settings from there.
	Stores []string
	// Bucket has the Endpoint, Region, CredentialsFile and Profile from the command line. They apply
	// to each bucket that is read or written.
	Bucket config.Store
	// Version is the version of this program.
	Version string
	// Notice, if set, receives lines for the operator, such as warnings.
	Notice func(text string)
	// Terminal, if set, receives lines that may contain secrets. It is nil unless they go to a terminal.
	Terminal func(text string)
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
	signers   *storedSigners
	cachedKey *unlock.Key // see cacheUnlockKey
	fixedKey  *unlock.Key // see WithUnlockKey
	kit       *Kit        // see WithKit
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
		cfg = config.Default()
		err = nil
	}
	if err != nil {
		return nil, UsageError{err}
	}
	return New(cfg, o), nil
}

// New returns a Host for a configuration that has been read already.
func New(cfg config.Config, o Options) *Host {
	o.DockerHost = cmp.Or(o.DockerHost, os.Getenv("DOCKER_HOST"), cfg.Host)
	return &Host{Config: cfg, options: o, engine: &sharedEngine{}, signers: &storedSigners{}}
}

// WithConfig returns the same host under another configuration. It keeps the docker host, and shares
// the Docker client with h.
func (h *Host) WithConfig(cfg config.Config) *Host {
	other := *h
	other.Config = cfg
	other.signers = &storedSigners{}
	return &other
}

// WithoutEngine returns the same host with a client that sends no request: see engine.Client.Offline.
func (h *Host) WithoutEngine(cause error) *Host {
	other := *h
	if client, err := h.Engine(); err == nil {
		other.engine = &sharedEngine{client: client.Offline(cause)}
	}
	return &other
}

// Options returns the options of h, with DockerHost resolved.
func (h *Host) Options() Options { return h.options }

// DockerHost returns the URL of this host's dockerd. It is empty for the default socket.
func (h *Host) DockerHost() string { return h.options.DockerHost }

// Noticef passes a line to Options.Notice.
func (h *Host) Noticef(format string, args ...any) {
	if h.options.Notice != nil {
		h.options.Notice(fmt.Sprintf(format, args...))
	}
}

// Confide shows a text that may contain secrets on the operator's terminal. Without one, it only names what is hidden.
// It may be called concurrently.
func (h *Host) Confide(what, text string) {
	if h.options.Terminal != nil {
		h.options.Terminal(what + ": " + text)
	} else {
		h.Noticef("note: %s may contain secrets, so swarmdr prints it only on a terminal", what)
	}
}

// Engine returns the client of this host's dockerd, the same one on each call. It sends no request.
// Close closes it.
func (h *Host) Engine() (*engine.Client, error) {
	h.engine.Lock()
	defer h.engine.Unlock()
	var err error
	if h.engine.client == nil {
		h.engine.client, err = dockerd.Connect(h.DockerHost())
	}
	return h.engine.client, err
}

// Close closes the idle connections to dockerd.
func (h *Host) Close() {
	h.engine.Lock()
	defer h.engine.Unlock()
	if h.engine.client != nil {
		h.engine.client.Close()
	}
}
