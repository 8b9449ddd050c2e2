package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/report/metrics"
	"github.com/swarmdr/swarmdr/internal/report/runbook"
	"github.com/swarmdr/swarmdr/internal/report/web"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var _ rpc.Backend = (*Agent)(nil)

var errNoLease = errors.New("a cold backup for another manager needs the lease of the swarm: use `swarmdr backup --all`")

// lockWait is how long a requested backup waits for a local backup. The lease lasts 5 minutes.
const lockWait = 2 * time.Minute

func (a *Agent) serverOptions() rpc.ServerOptions {
	local := map[string]http.Handler{"GET /metrics": metrics.Handler(a.Newest), "GET /{$}": web.Handler(a.Newest)}
	local[web.RunbookPattern] = web.RunbookHandler(func(name string) (string, error) { return runbook.ForPage(name, *a.config(), a.Newest()) })
	c := a.initial.Agent
	if c.Debug {
		local["GET /debug/pprof/"] = http.HandlerFunc(pprof.Index)
		local["GET /debug/pprof/profile"] = http.HandlerFunc(pprof.Profile)
	}
	return rpc.ServerOptions{
		Identity: a.identity, Backend: a, Listen: c.Listen, Socket: c.Socket, Local: local, Log: a.log,
		Standby: a.spare, Volumes: a, Standing: a,
	}
}

// listenForPage returns nil if there is no status page. An error becomes a finding, because the backups do not need
// the page. The agent does not try again: it would take the port from a service that is only restarting.
func (a *Agent) listenForPage(handlers map[string]http.Handler) *rpc.Server {
	if a.initial.Agent.HTTP == "" {
		return nil
	}
	page, err := rpc.Listen(rpc.ServerOptions{Plain: a.initial.Agent.HTTP, Local: handlers, Log: a.log})
	if err != nil {
		a.pageError = err.Error()
		a.log.Warn("the agent runs without its status page. Set agent.http to a free port", "err", err)
	}
	return page
}

// Local implements rpc.Backend.
func (a *Agent) Local(ctx context.Context) (health.Local, error) { return a.watcher.local(ctx) }

// Report implements rpc.Backend.
func (a *Agent) Report(context.Context) (health.Report, error) {
	r := a.Newest()
	if r == nil {
		return health.Report{}, errors.New("the agent has just started")
	}
	now := *r
	now.Local.Unloaded = a.findUnloaded() // the operator may have just saved the file
	return now, nil
}

// Backup implements rpc.Backend with `swarmdr backup`, which checks the services and confirms the
// lease before it stops dockerd.
func (a *Agent) Backup(ctx context.Context, r rpc.BackupRequest, onStep func(rpc.Step)) (rpc.BackupResult, error) {
	if err := a.sentry.check(ctx); err != nil {
		return rpc.BackupResult{}, err
	}
	args := []string{"backup", "-v", "-o", "json", "--lock-wait", lockWait.String()}
	if r.Mode != "cold" || !r.HotFallback { // the command defaults to cold with a hot fallback
		args = append(args, "--mode", r.Mode)
	}
	if r.AllowDataMove {
		args = append(args, "--allow-data-move")
	}
	if r.LeaseOwner == "" || r.LeaseNonce == "" {
		if r.Mode != "hot" {
			return rpc.BackupResult{}, errNoLease
		}
	} else {
		args = append(args, "--lease", lease.Token{Owner: r.LeaseOwner, Nonce: r.LeaseNonce}.String())
	}
	e := a.program.run(ctx, maxAnswer, func(text string) {
		onStep(rpc.Step{Text: text, Down: text == snapshot.StepStop})
	}, args...)
	a.afterJob()
	return backupResult(e)
}

// backupResult names the snapshot even if some store did not get it.
func backupResult(e childResult) (rpc.BackupResult, error) {
	result := rpc.BackupResult{Exit: e.exit, Error: e.err, ErrorKind: e.kind}
	var m struct {
		Name      string `json:"name"`
		DownMS    int64  `json:"down_ms"`
		HotReason string `json:"hot_reason"`
	}
	err := json.Unmarshal(e.stdout, &m)
	if err != nil && e.exit == 0 {
		return rpc.BackupResult{}, fmt.Errorf("read the result of the backup: %v", err)
	}
	result.Snapshot, result.Down, result.HotReason = m.Name, time.Duration(m.DownMS)*time.Millisecond, m.HotReason
	return result, nil
}
