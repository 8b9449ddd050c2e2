package restore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/portforward"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// WorkerOptions specify where the managers of a worker are now.
type WorkerOptions struct {
	// Dir is the swarm directory of the worker. The default is the directory that its dockerd uses.
	Dir string
	// Managers are addresses, IP or IP:PORT.
	Managers []string
	// Restart rewrites the addresses while dockerd is stopped, which restarts the containers.
	// Without it, the old addresses are forwarded to the new ones for some seconds.
	Restart bool
}

// RedirectWorker makes the worker on this host connect to managers that have moved, and join their
// gossip. It reports its steps as notices of h.
func RedirectWorker(ctx context.Context, h *host.Host, o WorkerOptions) (*recovery.RedirectResult, error) {
	outage, err := uncheckedOutage(h)
	if err != nil {
		return nil, err
	}
	if err := outage.EnsureStarted(ctx); err != nil {
		return nil, err
	}
	w := recovery.WorkerOptions{
		Managers: o.Managers, Prober: engine.Prober{}, Control: outage,
		Progress: func(text string) { h.Noticef("%s", text) },
	}
	if w.Dir, err = h.SourceDir(ctx, o.Dir); err != nil {
		return nil, err
	}
	if o.Dir == "" {
		outage.Dir = w.Dir
	}
	if !o.Restart {
		w.Relay = portforward.Run
	}
	r, err := recovery.RedirectWorker(ctx, w)
	if err != nil {
		return nil, err
	}
	err = rejoinGossip(ctx, h, outage, r, o.Restart)
	return r, errors.Join(err, outage.Containers().Finish(ctx))
}

var _ recovery.WorkerRedirector = overlay{}

func (o overlay) RedirectWorker(ctx context.Context, name string, managers []string) error {
	w, isNamed := find.First(o.target.workers, func(w host.Manager) bool { return w.Name == name })
	if !isNamed || !isSSH(w.Client.Host()) {
		return errors.New("its host is not named with an ssh:// URL")
	}
	var result recovery.RedirectResult
	return engine.RemoteSwarmdr(ctx, w.Client.Host(), nil, &result, "recover", "worker", "--output", "json", "--managers", strings.Join(managers, ","))
}

// ErrOutsideGossip means that the worker knows its managers, but that overlay networks do not connect it with them.
var ErrOutsideGossip = errors.New("this worker is outside the managers' gossip, so overlay networks do not connect it with them")

// gossipTimeout exceeds the minute after which a worker dials the managers that it knew when it started.
const gossipTimeout = 90 * time.Second

// rejoinGossip leads those connections to a current manager, or else restarts dockerd if that is allowed.
func rejoinGossip(ctx context.Context, h *host.Host, outage *dockerd.Outage, r *recovery.RedirectResult, restart bool) error {
	var managers, peers []string
	for _, m := range r.Managers {
		ip, _, _ := net.SplitHostPort(m.Addr)
		managers = append(managers, ip)
	}
	isMerged := func() (bool, error) {
		peers, _ = outage.Client.IngressPeers(ctx) // dockerd may be starting
		return slices.ContainsFunc(managers, func(ip string) bool { return slices.Contains(peers, ip) }), nil
	}
	if merged, _ := isMerged(); merged || len(peers) == 0 || (restart && r.Changed) {
		return nil // without an ingress network, only the managers can see a split
	}
	waiting, cancel := context.WithTimeoutCause(ctx, gossipTimeout, ErrOutsideGossip)
	defer cancel()
	if restart {
		h.Noticef("restarting dockerd to join the managers' gossip, which restarts the containers on this worker")
		if err := outage.Stop(ctx); err != nil {
			return err
		}
		if err := outage.Start(context.WithoutCancel(ctx)); err != nil {
			return err
		}
		return await.Until(waiting, time.Second, isMerged)
	}
	i := slices.IndexFunc(managers, func(ip string) bool { return probe.Gossips(ctx, ip) })
	if i < 0 {
		return fmt.Errorf("%w: port %s/tcp of %s is closed to it", ErrOutsideGossip, probe.Gossip, words.List(managers))
	}
	h.Noticef("redirecting the worker's gossip to %s, which may take a minute", managers[i])
	err := portforward.Divert(waiting, probe.Gossip, managers[i], slices.Concat(managers, peers), isMerged)
	if err != nil && ctx.Err() == nil && !errors.Is(err, ErrOutsideGossip) {
		return fmt.Errorf("%w: %w", ErrOutsideGossip, err)
	}
	return err
}
