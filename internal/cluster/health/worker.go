package health

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// InspectNode checks the dockerd and the disk of this host, in any role. It returns the zero value for a dockerd on another host.
func InspectNode(ctx context.Context, h *host.Host) (*cause.NodeHealth, error) {
	c, err := NewCollector(h)
	if err != nil {
		return nil, err
	}
	if !c.client.IsLocal() {
		return &cause.NodeHealth{}, nil
	}

	st, state, _ := askDockerd(ctx, c.monitor.Status, c.client.Ping) // the state describes the error
	dir := c.ownDir(st, h.EngineSettings(ctx))
	n := &cause.NodeHealth{Condition: readDisk(dir)}
	n.Dockerd = state
	if hasRaftDir(dir) {
		return n, nil
	}
	if e, ok := c.evidence(ctx, Result{}); ok {
		n.IsWorker = e.IsWorker
		n.Causes = cause.Diagnose(e)
	}
	return n, nil
}

// ownDir returns where dockerd has its swarm directory, or "". It reads nothing there, because the disk may have failed.
func (c *Collector) ownDir(st engine.Status, s dockerd.Settings) string {
	if root := cmp.Or(st.DataRoot, s.DataRoot); root != "" && c.host.Config.SwarmDir == "" {
		return filepath.Join(root, "swarm")
	}
	return cmp.Or(c.host.Config.SwarmDir, c.host.LastSwarmDir())
}

// isWorker relies on the certificate in dir if dockerd cannot tell.
func isWorker(state cause.State, st engine.Status, dir string) bool {
	if st.State == engine.StateActive {
		knowsOnlyOtherManagers := len(st.Remotes) > 0 && st.Remotes[st.NodeID] == ""
		return !st.ControlAvailable && knowsOnlyOtherManagers
	}
	if dir == "" || !slices.Contains([]cause.State{cause.Down, cause.Hung, cause.Failed}, state) {
		return false
	}
	chain, _ := readCertificates(dir, nodecert.CertFile) // a host outside a swarm has none
	return len(chain) > 0 && slices.Contains(chain[0].Subject.OrganizationalUnit, nodecert.WorkerRole)
}

// findWorkerFaults reports the dockerd and the disk of a worker. Each manager's agent reports its own host.
func (a *assessment) findWorkerFaults(n NodeReport) {
	if n.Manager {
		return
	}
	if a.Workers == nil {
		a.Workers = map[string]*quorum.Condition{}
	}
	if n.Health == nil {
		a.Workers[n.Name()] = a.Workers[n.Name()] // an old entry of that host must not hide its answer
		return
	}
	a.Workers[n.Name()] = &n.Health.Condition

	// If an outage without a known fault lasts, the swarm lists the worker as down.
	lasting := slices.DeleteFunc(slices.Clone(n.Health.Causes), cause.Cause.MayBeRestart)
	a.Findings = slices.Concat(a.Findings, FindingsOf(n.Name(), lasting), quorum.FindLowDisk(n.Name(), n.Health.Condition))
}

// findAbsentWorker is for a worker that is down, although its agent answers.
func (a *assessment) findAbsentWorker(n NodeReport) {
	worker := reach.Node{Name: n.Name(), Link: reach.LinkDown, Answer: reach.Answered}
	if n.Health != nil {
		worker = worker.With(reach.Sighting{Dockerd: n.Health.Dockerd, DiskFails: n.Health.DiskError != ""})
	}
	if worker.State() == reach.Blocked && n.IsAwaited {
		return
	}
	runbook := "engine-down"
	if worker.State() == reach.Blocked {
		runbook = "split-brain"
	}
	problem, steps := reach.Explain(worker)
	a.Findings.AddFor(runbook, quorum.StatusWarning, quorum.CodeDataNode, n.Name(), "%s", problem).Fix(steps)
}
