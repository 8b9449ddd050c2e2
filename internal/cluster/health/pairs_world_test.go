package health_test

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// The faults of a world. Each belongs to a host, a service or the store.
const (
	isOff          = "is switched off"
	engineStopped  = "has no dockerd"
	portClosed     = "has a closed port"
	agentStopped   = "has no agent"
	willNotStart   = "has a disabled dockerd"
	diskIsLow      = "has little space"
	diskIsFull     = "has a full disk"
	isMute         = "cannot deliver messages"
	expiryFails    = "has a failing schedule"
	lacksRestic    = "has no restic"
	hasNoTask      = "has no task"
	dumpFails      = "fails its dump"
	isUnreadable   = "is unreadable"
	rejectsItsKeys = "rejects the keys"
)

type fault struct{ subject, what string }

var (
	managerNames = []string{"m1", "m2", "m3"}
	// homes has the worker of each service.
	homes = map[string]string{"db": "w1", "files": "w2"}
)

// world has three managers with their agents, two workers and a store, in virtual time. It simulates what dockerd, the nodes and
// the store answer, and the loop of an agent. All from those answers to the delivered messages is real.
type world struct {
	// mutex guards faults and messages.
	mutex    sync.Mutex
	faults   map[fault]bool
	agents   map[string]*agent
	begun    time.Time
	minutes  int
	messages []sentMessage
}

type sentMessage struct {
	at time.Time
	notify.Message
}

type agent struct {
	notifier *notify.Notifier
	// stored has the result of the last reading of the store, and last is the last report.
	stored, last health.Report
}

func newWorld(t *testing.T) *world {
	w := &world{faults: map[fault]bool{}, agents: map[string]*agent{}, begun: time.Now()}
	target, err := notify.ParseTarget("ntfy://127.0.0.1/alarms")
	require.NoError(t, err)
	for _, name := range managerNames {
		deliver := func(_ context.Context, _ notify.Target, m notify.Message) error {
			if w.has(name, isMute) || !w.runsAgent(name) {
				return errors.New("no route to host")
			}
			w.record(m)
			return nil
		}
		a := &agent{notifier: notify.New(notify.Options{Targets: []notify.Target{target}, Deliver: deliver, Log: slog.New(slog.DiscardHandler)})}
		w.agents[name] = a
		w.readStore(a)
		go a.notifier.Run(t.Context())
	}
	return w
}

func (w *world) record(m notify.Message) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.messages = append(w.messages, sentMessage{time.Now(), m})
}

func (w *world) has(subject, what string) bool {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.faults[fault{subject, what}]
}

func (w *world) set(f fault, isPresent bool) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.faults[f] = isPresent
}

func (w *world) runsAgent(host string) bool { return !w.has(host, isOff) && !w.has(host, agentStopped) }

func (w *world) runsEngine(host string) bool {
	return !w.has(host, isOff) && !w.has(host, engineStopped)
}

// votes reports whether a manager takes part in raft.
func (w *world) votes(host string) bool { return w.runsEngine(host) && !w.has(host, portClosed) }

func (w *world) hasQuorum() bool {
	running := 0
	for _, name := range managerNames {
		if w.votes(name) {
			running++
		}
	}
	return running >= 2
}

func (w *world) storeError() errkind.Kind {
	switch {
	case w.has("store", isUnreadable):
		return errkind.NameUnresolved
	case w.has("store", rejectsItsKeys):
		return errkind.KeysRejected
	}
	return ""
}

// pass lets the agents check once a minute, all at once. Each reads the store in another minute of five.
func (w *world) pass(d time.Duration) {
	for range int(d / time.Minute) {
		time.Sleep(time.Minute)
		w.minutes++
		locals := map[string]health.Local{}
		for _, name := range managerNames {
			if w.runsAgent(name) {
				locals[name] = w.localOf(name)
			}
		}
		for i, name := range managerNames {
			if !w.runsAgent(name) {
				continue
			}
			a := w.agents[name]
			if (w.minutes+2*i)%5 == 0 {
				w.readStoreOn(name)
			}
			a.last = w.reportOf(name, locals)
			a.notifier.Update(&a.last)
		}
		synctest.Wait()
	}
}

func (w *world) conditionOf(host string) (quorum.Condition, []cause.Cause) {
	c := quorum.Condition{Dockerd: reach.DockerdUp, DataRoot: "/var/lib/docker", DiskSize: 1e11, DiskFree: 5e10}
	var causes []cause.Cause
	if w.has(host, diskIsLow) {
		c.DiskFree = 9e8
	}
	if w.has(host, diskIsFull) {
		c.DiskFree = 0
	}
	if w.has(host, engineStopped) {
		c.Dockerd = reach.DockerdDown
		causes = append(causes, cause.Cause{Code: "engine-stopped", Status: quorum.StatusCritical, Text: "dockerd is not running.", Runbook: "engine-down"})
	}
	if w.has(host, willNotStart) {
		causes = append(causes, cause.Cause{Code: "engine-disabled", Status: quorum.StatusWarning, Text: "dockerd will not start at boot.", Runbook: "engine-down"})
	}
	return c, causes
}

func (w *world) localOf(name string) health.Local {
	a := w.agents[name]
	l := health.Local{At: time.Now(), NodeID: name, Hostname: name, ClusterID: "cluster", Alerts: a.notifier.Alerts(), Failing: a.last.Failing()}
	var causes []cause.Cause
	l.Condition, causes = w.conditionOf(name)
	l.Causes = health.FindingsOf(name, causes)
	if w.runsEngine(name) {
		l.State = "active"
	}
	return l
}

func (w *world) apiError(name string) error {
	switch {
	case !w.runsEngine(name):
		return engine.ErrUnavailable
	case !w.hasQuorum(), !w.votes(name):
		return engine.ErrNoLeader
	}
	return nil
}

func (w *world) reportOf(name string, locals map[string]health.Local) health.Report {
	view := quorum.View{LeaderKnown: true}
	hasLeader := false
	for _, other := range managerNames {
		v := quorum.Voter{ID: other, Hostname: other, Addr: "127.0.0.1:2377", Reach: quorum.Unreachable, Availability: workload.Drain}
		if w.runsEngine(other) && (other == name || (w.votes(other) && !w.has(name, portClosed))) {
			v.Reach = quorum.Reachable
			v.Leader = !hasLeader
			hasLeader = true
		}
		view.Voters = append(view.Voters, v)
	}
	result := health.ResultOf(name, view, w.apiError(name), locals)

	r := w.agents[name].stored
	r.At = time.Now()
	r.Local = result.Local
	r.Quorum = result.Quorum
	r.Schedules = w.schedulesOf(name)
	r.Quorum = result.Rejudge(&r).Quorum
	return r
}

func (w *world) schedulesOf(name string) []health.Schedule {
	all := []health.Schedule{
		{Name: "hot", Command: "backup --mode hot", Every: time.Hour},
		{Name: "volumes", Command: "volume backup", Every: 6 * time.Hour},
		{Name: "expire", Command: "snapshot expire", Every: 24 * time.Hour},
	}
	if kind := w.storeError(); kind != "" {
		all[0].Failures = 1
		all[0].Retry = time.Now().Add(time.Minute)
		all[0].Last = &health.Run{Exit: health.ExitStore, Error: string(kind)}
	}
	if w.has(name, expiryFails) {
		all[2].Failures = 1
		all[2].Last = &health.Run{Exit: 3, Error: "the policy is refused"}
	}
	return all
}

// readStoreOn keeps the old data of the services if the API does not answer, as an agent does.
func (w *world) readStoreOn(name string) {
	a := w.agents[name]
	old := a.stored.Data
	w.readStore(a)
	if w.apiError(name) != nil {
		a.stored.Data = old
	}
}

func (w *world) readStore(a *agent) {
	a.stored.SnapshotsErrorKind = w.storeError()
	a.stored.SnapshotsError = string(w.storeError())
	a.stored.Spool = &health.Spool{}
	var backups []*volumes.Backup
	if a.stored.SnapshotsError != "" {
		a.stored.Spool.Snapshots = 1
	} else {
		a.stored.SnapshotsAt = time.Now()
		a.stored.Snapshots = []health.Snapshot{{Hostname: "m1", NodeID: "m1", At: time.Now()}}
		backups = w.backups()
	}
	swarm, nodes := w.swarm()
	a.stored.Data = health.DataOf(workload.New(swarm), backups, a.stored.SnapshotsError, nodes)
}

func (w *world) backups() (all []*volumes.Backup) {
	for service, home := range homes {
		b := &volumes.Backup{Service: service, NodeID: home, Hostname: home, Started: w.begun.Add(-time.Hour), Method: workload.Live, ByPolicy: true}
		b.Parts = []volumes.Part{{Data: workload.Data{Kind: workload.Volume, Source: service}, Snapshot: "id", Target: "/data"}}
		all = append(all, b)
	}
	return all
}

func (w *world) swarm() (s workload.Swarm, reports []health.NodeReport) {
	s = workload.Swarm{Read: time.Now(), Policy: workload.Policy{Volumes: workload.AllData, Exclude: []string{"image:app"}}}
	s.Policy.Runs.Failures = map[string]workload.Failure{}
	for _, service := range []string{"db", "files"} {
		home := homes[service]
		node := workload.Node{ID: home, Hostname: home, Ready: w.runsEngine(home), Availability: workload.Active, Labels: map[string]string{service: "yes"}}
		task := workload.Task{ID: service, ServiceID: service, NodeID: home, Slot: 1, State: "running", Desired: "running", Created: w.begun.Add(-2 * time.Hour)}
		if w.has(service, hasNoTask) {
			node.Labels = nil
		}
		if w.has(service, hasNoTask) || !node.Ready {
			old := task
			old.ID += " before"
			old.Desired = "shutdown"
			old.State = "shutdown"
			s.Tasks = append(s.Tasks, old)
			task.Created = w.begun
			task.NodeID = ""
			task.State = "pending"
		}
		s.Nodes = append(s.Nodes, node)
		s.Tasks = append(s.Tasks, task)
		s.Services = append(s.Services, workload.Service{
			ID: service, Name: service, Image: "app", Replicas: 1, Constraints: []string{"node.labels." + service + "==yes"},
			Mounts: []workload.Mount{{Type: workload.Volume, Source: service, Target: "/data"}},
		})
		report := w.reportOfWorker(node)
		reports = append(reports, report)
		if err := w.backupError(service, report); err != nil {
			s.Policy.Runs.Failures[service] = workload.Failure{At: time.Now(), Error: err.Error(), Kind: errkind.Of(err), Hostname: home, Retries: health.QuietRetries}
		}
	}
	return s, reports
}

func (w *world) reportOfWorker(n workload.Node) health.NodeReport {
	r := health.NodeReport{NodeReport: inventory.NodeReport{Node: n, AgentRuns: !n.Ready && w.runsAgent(n.ID)}}
	if w.runsAgent(n.ID) {
		r.Health = &cause.NodeHealth{IsWorker: true}
		r.Health.Condition, r.Health.Causes = w.conditionOf(n.ID)
	}
	switch {
	case !n.Ready:
		r.Err = errors.New("the node is down")
	case !w.runsAgent(n.ID):
		r.Err = errors.New("its agent does not answer")
		r.NoAgent = true
	case w.has(n.ID, lacksRestic):
		r.Err = errors.New("restic is not installed")
		r.NoRestic = true
	}
	return r
}

// backupError returns why the last backup of a service has failed, or nil.
func (w *world) backupError(service string, node health.NodeReport) error {
	var err error
	if kind := w.storeError(); kind != "" {
		err = kind
	} else if w.has(service, dumpFails) {
		err = errors.New("the dump of " + service + " has exited with 1")
	}
	return cmp.Or(node.Err, err)
}
