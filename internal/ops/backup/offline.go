package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// withoutActivation returns h, or h without its API client if a request would make systemd start
// dockerd.
func withoutActivation(ctx context.Context, h *host.Host) *host.Host {
	if u := h.EngineSettings(ctx).Unit; u.OnDemand() {
		return h.WithoutEngine(fmt.Errorf("%s is %s", u.Name, u.ActiveState))
	}
	return h
}

// readStatus also explains why dockerd is not running as a manager, if it is not. The rest of the
// backup then sends dockerd no requests, because each might time out.
func (r *run) readStatus(ctx context.Context) (st engine.Status, offline string, err error) {
	client, err := r.host.Engine()
	if err != nil {
		return st, "", err
	}
	st, err = client.Status(ctx)
	switch {
	case ctx.Err() != nil:
		return st, "", context.Cause(ctx)
	case err != nil:
		offline = fmt.Sprintf("dockerd is unreachable (%v)", err)
	case !st.ControlAvailable:
		offline = fmt.Sprintf("dockerd is not running as a manager (its swarm state is %s)", st.State)
	default:
		return st, "", nil
	}
	r.host = r.host.WithoutEngine(engine.ErrNotManager)
	return st, offline, nil
}

// goOffline prepares a copy of the directory as it is. That is a hot copy, which stays consistent if
// dockerd is started meanwhile.
func (r *run) goOffline(reason string) {
	r.warn(fmt.Sprintf("%s. Copying %s as it is: it lacks any changes that other managers have made since", reason, r.Dir))
	if r.Mode == snapshot.Cold {
		r.Mode = snapshot.Hot
		r.decision.HotReason = reason
	}
}

// describeFromLog completes a manifest for which dockerd did not report its host name and version.
func describeFromLog(dir *snapshot.VerifiedDir, m *snapshot.Manifest) {
	if m.Engine != "" {
		return
	}
	if node, err := dir.State.Node(dir.Contents.NodeID); err == nil && node != nil && node.Description != nil {
		m.Hostname = sanitize.Text(node.Description.Hostname)
		if e := node.Description.Engine; e != nil {
			m.Engine = sanitize.Text(e.EngineVersion)
		}
	}
	own, _ := os.Hostname()
	m.Hostname = cmp.Or(m.Hostname, own)
}
