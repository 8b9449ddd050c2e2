package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/metrics"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// watcher is the main loop: it checks, publishes the report and feeds systemd's watchdog.
// Only local and wake are safe for concurrent use.
type watcher struct {
	a       *Agent
	checker *checker
	woken   chan struct{}
	sd      *systemd

	result    health.Result
	at        time.Time // time of the last check
	failure   error     // error of the last check
	kitInputs string    // see noteKitInputs
	textfile  string    // the last file written
}

func newWatcher(a *Agent) *watcher {
	return &watcher{a: a, checker: newChecker(a), woken: make(chan struct{}, 1), sd: newSystemd(a.log)}
}

// wake publishes a new report without a check.
func (w *watcher) wake() { trySend(w.woken) }

func (w *watcher) run(ctx context.Context) error {
	for n := 0; ctx.Err() == nil; n++ {
		before := w.engineState()
		w.check(ctx)
		if n > 0 && w.engineState() != before {
			w.a.causes.latest.Store(nil)
			w.a.causes.wake()
		}
		w.publish()
		w.sd.alive(w.result.Quorum.Sentence)
		if n == startupChecks {
			shrinkHeap()
		}
		w.waitForNextCheck(ctx)
	}
	w.sd.stopping()
	if w.textfile != "" {
		w.writeMetrics(metrics.TextOfStoppedAgent, w.a.Newest())
	}
	return nil
}

// engineState changes when the causes may have changed.
func (w *watcher) engineState() string {
	local := w.result.Local
	return fmt.Sprint(local.State, local.Dockerd, local.CannotWrite(), w.result.Quorum.Source)
}

// startupChecks is the number of checks that count as startup.
const startupChecks = 1

// shrinkHeap frees the garbage from startup, and makes the collector keep the heap small.
func shrinkHeap() {
	debug.SetGCPercent(50)
	debug.FreeOSMemory()
}

// waitForNextCheck aligns the checks of all agents, so that one inspection of a manager
// answers all its peers.
func (w *watcher) waitForNextCheck(ctx context.Context) {
	begin := time.Now()
	for {
		due := begin.Add(w.untilNextCheck(begin)) // a reload may have changed the interval
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(due)):
			return
		case <-w.woken:
			w.publish()
		case <-w.a.reload:
			w.reload(ctx)
		}
	}
}

func (w *watcher) untilNextCheck(now time.Time) time.Duration {
	every := time.Duration(w.a.config().Agent.Interval)
	if w.sd.interval > 0 {
		every = min(every, w.sd.interval)
	}
	return now.Truncate(every).Add(every).Sub(now)
}

func (w *watcher) check(ctx context.Context) {
	result, err := w.checker.check(ctx)
	if ctx.Err() != nil {
		return
	}
	w.at = time.Now()
	if errors.Is(err, errDemoted) && !errors.Is(w.failure, errDemoted) {
		if err := w.a.host().ForgetSwarmDir(); err != nil {
			w.a.log.Error("cannot record that this node is no longer a manager", "err", err)
		}
	}
	if errors.Is(err, errDemoted) && w.a.isPlainWorker() {
		w.failure = err
		err = errWorker
	} else {
		w.logFailure(err)
	}
	if err != nil {
		local, _ := w.checker.local(ctx) // empty after an error
		if local.Hostname == "" {
			local.Hostname, _ = os.Hostname()
		}
		w.result = health.Result{Local: local, Quorum: unknownQuorum(err)}
		return
	}
	if result.Local.ReplacedCluster != "" && w.result.Local.ReplacedCluster == "" {
		w.a.log.Error("the swarm was replaced; see `swarmdr status`", "was", result.Local.ReplacedCluster, "is", result.Local.ClusterID)
	}
	w.result = result
	if result.Quorum.Source == "api" {
		w.a.state.setMembers(result.Members)
		w.noteKitInputs(result)
		if err := w.a.host().NoteManagers(result.Quorum.Voters); err != nil {
			w.a.log.Error("cannot record that the swarm has several managers", "err", err)
		}
		names := host.ManagerNames{}
		for _, v := range result.Members.Voters {
			names[v.ID] = v.Hostname
		}
		if err := w.a.host().RememberManagerNames(names); err != nil {
			w.a.log.Info("cannot record the names of the managers", "err", err)
		}
	}
}

// logFailure logs when checks begin to fail and when they recover.
func (w *watcher) logFailure(err error) {
	switch {
	case err != nil && w.failure == nil:
		w.a.log.Warn("cannot check the swarm", "err", err)
	case err == nil && w.failure != nil:
		w.a.log.Info("checks of the swarm work again")
	}
	w.failure = err
}

func unknownQuorum(err error) health.Quorum {
	sentence := "the state of the quorum is unknown: " + err.Error()
	if errors.Is(err, errDemoted) || errors.Is(err, errWorker) {
		sentence = err.Error()
	}
	return health.Quorum{
		Status: quorum.StatusUnknown.String(), Sentence: sentence, At: time.Now(),
		Findings: []quorum.Finding{}, Managers: []health.Member{}, Zones: []quorum.Zone{},
	}
}

// local returns the reply for other agents.
func (w *watcher) local(ctx context.Context) (health.Local, error) {
	local, err := w.checker.local(ctx)
	if err != nil {
		return local, err
	}
	local.Drill, local.Shipping = w.a.lastDrill(), w.a.shippingHealth()
	local.Kit, local.Causes = w.a.kitHealth(), w.a.causes.last().Causes
	local.Callers = w.a.callers.current()
	local.Rewinding = standing.IsRewinding(w.a.initial.StateDir)
	local.CompareCluster(host.ReadClusterRecord(w.a.initial.StateDir))
	if r := w.a.Newest(); r != nil {
		if local.State != r.Local.State { // the check that drops the outdated causes runs at the same time as the peers ask
			local.Causes = nil
		}
		local.Returned = r.Local.Returned
		local.Failing = r.Failing()
		local.UnitDisabled = r.Local.UnitDisabled
		local.Undelivered = r.Local.Undelivered
		local.PageError = r.Local.PageError
		local.Unloaded = r.Local.Unloaded
		local.Autopilot = r.Autopilot.QuorumFindings()
		local.Alerts = w.a.notifier.alerts()
		local.Succeeded = map[string]time.Time{}
		for _, s := range r.Schedules {
			local.Succeeded[s.Name] = s.LastSuccess
		}
		local.Peers = r.Local.Peers
		local.PeersAt = r.Local.PeersAt
		local.Leader = r.Local.Leader
		local.Tasks = r.Local.Tasks
		local.Drained = r.Local.Drained
	}
	return local, nil
}

func (w *watcher) publish() {
	if w.at.IsZero() {
		return
	}
	hasDecided := w.a.sentry.hasDecided()
	r := w.report()
	w.a.newest.Store(r)
	if hasDecided && (r.Quorum.Status == quorum.StatusOK.String() || !w.a.sentry.mayBeRewound(r.Quorum.Managers)) {
		w.a.notifier.update(r)
	}
	w.moveTextfile(w.a.config().Metrics.Textfile)
	if w.textfile != "" {
		w.writeMetrics(metrics.Text, r)
	}
}

// moveTextfile removes the file of an earlier configuration, which node_exporter would continue to
// serve.
func (w *watcher) moveTextfile(path string) {
	if w.textfile != "" && w.textfile != path {
		if err := os.Remove(w.textfile); err != nil && !errors.Is(err, fs.ErrNotExist) {
			w.a.log.Error("remove old metrics", "err", err)
		}
	}
	w.textfile = path
}

func (w *watcher) writeMetrics(encode func(*health.Report) ([]byte, error), r *health.Report) {
	text, err := encode(r)
	if err == nil {
		err = durable.WriteFile(w.textfile, text, 0o644) // non-root users read it
	}
	if err != nil {
		w.a.log.Error("write metrics", "err", err)
	}
}
