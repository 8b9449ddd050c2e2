package keys

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// Managers selects the managers to contact: this manager or all managers of a lab, and others by name.
type Managers struct {
	Lab    string // the directory of a lab
	Others host.OtherManagers
}

// connect sends no request. Close the clients when done, even after an error.
func (o Managers) connect(h *host.Host) ([]host.Manager, error) {
	all := []host.Manager{{Target: h.DockerHost()}}
	if o.Lab != "" {
		l, err := lab.Load(o.Lab)
		if err != nil {
			return nil, err
		}
		all = nil
		for _, n := range l.Nodes() {
			if n.Role == lab.Manager {
				all = append(all, host.Manager{Name: n.Name, Target: n.DockerHost()})
			}
		}
	}
	for i, m := range all {
		var err error
		if all[i].Client, err = dockerd.Connect(m.Target); err != nil {
			return all[:i], host.UsageError{Err: err}
		}
	}
	others, err := o.Others.Connect()
	return append(all, others...), err
}

const (
	// statusTimeout limits /info, which is slow on a manager without a quorum.
	statusTimeout = 8 * time.Second
	// promotionTimeout is how long a promotion may take: dockerd on the new manager sees it after the
	// leader.
	promotionTimeout = 10 * time.Second
)

// managerStatus is the status of a manager, or the error of the request.
type managerStatus struct {
	host.Manager
	engine.Status
	err error
}

func (m managerStatus) isActive() bool {
	return m.err == nil && m.State == engine.StateActive && m.ControlAvailable
}

func (m managerStatus) isBeingPromoted() bool {
	return m.err == nil && (m.State == engine.StatePending || (m.State == engine.StateActive && !m.ControlAvailable))
}

// awaitPromotions queries all managers, and repeats that while any of them is being promoted. After
// the timeout it returns the last results.
func awaitPromotions(ctx context.Context, all []host.Manager) []managerStatus {
	answers := make([]managerStatus, len(all))
	deadline := time.Now().Add(promotionTimeout)
	_ = await.Until(ctx, time.Second/2, func() (bool, error) { // the next request fails if ctx is done
		for i, m := range all {
			limited, cancel := context.WithTimeout(ctx, statusTimeout)
			st, err := m.Client.Status(limited)
			cancel()
			answers[i] = managerStatus{m, st, err}
		}
		return !slices.ContainsFunc(answers, managerStatus.isBeingPromoted) || time.Now().After(deadline), nil
	})
	return answers
}

// localSwarmDir returns the swarm directory of a manager on this machine, or "" if its node
// key cannot be read.
func (m managerStatus) localSwarmDir(cfg config.Config) string {
	if !m.Client.IsLocal() {
		return ""
	}
	dir := filepath.Join(m.DataRoot, "swarm")
	if m.Name == "" && cfg.SwarmDir != "" {
		dir = cfg.SwarmDir
	}
	f, err := os.Open(filepath.Join(dir, nodecert.KeyFile))
	if err != nil {
		return ""
	}
	f.Close()
	return dir
}
