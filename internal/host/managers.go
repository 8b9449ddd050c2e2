package host

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// OtherManagers name the Docker endpoints of other managers.
type OtherManagers struct {
	// Named has one NAME=TARGET for each manager. TARGET is a docker host URL or a docker context.
	Named []string
	// TLS applies to tcp:// hosts. If it is set, it overrides the settings of a context.
	TLS engine.TLS
}

// Manager is a client for a manager's dockerd.
type Manager struct {
	Name   string // empty for this host
	Target string // as the user gave it
	Client *engine.Client
}

// Connect creates a client for each manager, but sends no request. Its errors are
// UsageErrors. Call CloseManagers when done.
func (o OtherManagers) Connect() ([]Manager, error) { return o.connectAll("--manager", o.Named) }

// ConnectWorkers is Connect for other hosts, each NAME=TARGET, with the same TLS settings.
func (o OtherManagers) ConnectWorkers(named []string) ([]Manager, error) {
	return o.connectAll("--worker", named)
}

func (o OtherManagers) connectAll(flag string, texts []string) ([]Manager, error) {
	var all []Manager
	for _, text := range texts {
		m, err := o.connect(flag, text)
		if err != nil {
			CloseManagers(all)
			return nil, UsageError{err}
		}
		all = append(all, m)
	}
	return all, nil
}

func (o OtherManagers) connect(flag, text string) (Manager, error) {
	name, target, ok := strings.Cut(text, "=")
	if !ok || name == "" || target == "" {
		return Manager{}, fmt.Errorf("%s %q: expected NAME=URL", flag, text)
	}
	url, tls, err := engine.Resolve(engine.ConfigDir(), target)
	if err != nil {
		return Manager{}, err
	}
	var opts engine.Options
	if strings.HasPrefix(url, "tcp://") {
		opts = engine.Options{TLS: cmp.Or(o.TLS, tls), FromContext: url != target}
	}
	client, err := engine.Connect(url, opts)
	return Manager{name, target, client}, err
}

// CloseManagers closes the clients.
func CloseManagers(all []Manager) {
	for _, m := range all {
		m.Client.Close()
	}
}

// LoginUser is the likeliest user of the other hosts.
func LoginUser() string { return cmp.Or(os.Getenv("SUDO_USER"), "root") }
