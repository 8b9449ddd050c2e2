package standing

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	// engineTimeout limits a request to dockerd, which takes 20 s without a leader.
	engineTimeout  = 3 * time.Second
	managerTimeout = engineTimeout + 2*time.Second
	// Timeout is how long an unlock or an operator waits for the stores.
	Timeout = 20 * time.Second
	// QueryStoreTimeout allows for a slow store in the query of Topic, and QueryTimeout limits that whole query.
	QueryStoreTimeout = time.Minute
	QueryTimeout      = 2 * QueryStoreTimeout
)

// Topic makes `swarmdr agent query` print the result of Check.
const Topic = "standing"

// Result is the result of Check.
type Result struct {
	Known
	// IsConfirmed means that a manager has confirmed this worker, or that this manager has read a store or has no kit.
	IsConfirmed bool `json:"confirmed,omitempty"`
	// HasLog means that the host has a raft log.
	HasLog bool `json:"-"`
}

type check struct {
	Record
	host     *host.Host
	client   *engine.Client
	key      func() (unlock.Key, error)
	cluster  string
	logEnd   uint64
	evidence replacement.Evidence
}

// Check decides with whatever answers, and waits for the stores until storeTimeout. It writes nothing. A host that has
// left its swarm keeps its last verdict.
func Check(ctx context.Context, h *host.Host, storeTimeout time.Duration) Result {
	c := &check{Record: Read(h.Config.StateDir), host: h}
	c.DemotedBy = ""
	var err error
	if c.client, err = h.Engine(); err != nil || !c.client.IsLocal() {
		return Result{IsConfirmed: true} // the record is not about that dockerd
	}
	if isBeingRecovered(h.Config.StateDir) {
		c.Verdict = nil
		return Result{Known: c.Known}
	}
	if c.Dir == "" {
		c.Dir, _ = h.SwarmDir(ctx) // without it, there is no node ID either
	}
	c.key = sync.OnceValues(func() (unlock.Key, error) {
		key, err := h.UnlockKey(ctx)
		return keyring.ForDir(c.Dir, key, h.Config.UnlockKeyFile), err
	})
	isConfirmed := false
	if c.NodeID, c.evidence.IsWorker = Node(c.Dir); c.NodeID != "" {
		isConfirmed = c.decide(ctx, storeTimeout)
	}
	if c.Verdict != nil {
		c.Verdict.Running = c.running(ctx)
	}
	return Result{c.Known, isConfirmed, c.evidence.HasLog}
}

func (c *check) decide(ctx context.Context, storeTimeout time.Duration) (isConfirmed bool) {
	e := &c.evidence
	c.cluster = swarmdir.ClusterID(os.DirFS(c.Dir))
	c.Anchor = cmp.Or(c.host.Config.Kit.Anchor, c.Anchor)
	hasLeader := c.inspectHost(ctx)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	partition := c.SearchPartition(ctx, c.host, storeTimeout)
	e.Managers = append(e.Managers, c.askManagers(ctx)...)
	confirming := slices.IndexFunc(e.Managers, replacement.Answer.Confirms)
	switch v := replacement.Decide(*e); {
	case v != nil && v.IsRemoved && c.hasLeaderIn(v.Timeline):
	case v == nil && e.IsWorker && confirming >= 0:
		c.Anchor = e.Managers[confirming].Anchor
		c.Listing = e.Managers[confirming].Listing
		c.setTimeline(e.Managers[confirming].Timeline)
		isConfirmed = true
	default:
		isConfirmed = c.readStores(ctx, storeTimeout) && !e.IsWorker
	}
	if !hasLeader && c.logEnd != c.ReplayedTo && replacement.Decide(*e) != nil {
		c.readTimeline()
	}
	if c.Verdict = replacement.Decide(*e); c.Verdict != nil {
		c.describeHost(c.Verdict)
	} else { // a store that hangs must not delay a verdict
		c.Partition = <-partition
	}
	c.Refuted = replacement.Refute(*e)
	c.DemotedBy = replacement.DemotedBy(*e)
	return isConfirmed
}

func (c *check) hasLeaderIn(timeline string) bool {
	return slices.ContainsFunc(c.evidence.Managers, func(a replacement.Answer) bool { return a.Membership != "" && a.Timeline.ID == timeline })
}

func (c *check) inspectHost(ctx context.Context) (hasLeader bool) {
	e := &c.evidence
	stateDir := c.host.Config.StateDir
	end, _ := raftlog.ReadEnd(os.DirFS(c.Dir), raftlog.End{}) // a worker has no log
	c.logEnd = end.Index
	e.HasLog = end.Index > 0
	e.Timeline = cmp.Or(c.Timeline, workload.Lineage{}.Own())
	e.Previous = c.Verdict
	e.Refuted = c.Refuted
	e.Accepted = Accepted(stateDir)
	e.Overruled = overruledTimeline(stateDir, c.NodeID)
	var own replacement.Answer
	if !e.IsWorker { // its dockerd would log an error
		own = AskSwarm(ctx, c.client, c.NodeID)
	}
	if hasLeader = own.Membership == replacement.Member; hasLeader {
		c.setTimeline(own.Timeline)
		e.Managers = append(e.Managers, own)
	}
	e.Presence = c.Presence
	if !hasLeader || !c.HasSameTerm() {
		e.Presence = c.Presence.Interrupted()
	}
	return hasLeader
}

// setTimeline drops a verdict about the swarm that this host had before a recovery.
func (c *check) setTimeline(t workload.Fork) {
	if t.ID != c.evidence.Timeline.ID {
		c.evidence.Previous = nil
	}
	c.Timeline = t
	c.evidence.Timeline = t
}

// readTimeline replays the log, because the agent may have missed this host's own recovery.
func (c *check) readTimeline() {
	key, _ := c.key() // a swarm without autolock needs no key
	dir, err := snapshot.VerifyLiveDir(c.Dir, key)
	if err != nil {
		slog.Info("cannot read the timeline from the log", "err", err)
		return
	}
	c.ReplayedTo = c.logEnd
	t, _ := dir.LastRecovery()
	c.setTimeline(workload.Fork{ID: cmp.Or(t.ID, snapshot.InitialTimeline), Started: t.Started})
}

// askManagers returns the answers, those from the newest timeline first.
func (c *check) askManagers(ctx context.Context) (all []replacement.Answer) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	c.updateManagers()
	_, port, _ := net.SplitHostPort(c.host.Config.Agent.Listen) // empty means the default port
	var request rpc.StandingRequest
	if !c.host.Config.Notify.IsSet() && c.evidence.Overruled == "" {
		request.Alarm, _ = os.Hostname()
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, addr := range c.Managers {
		wg.Go(func() {
			agent := rpc.PeersOf([]rpc.Member{{Addr: addr}}, port)[0].Addr
			answer, err := rpc.AskStanding(ctx, rpc.IdentityOptions{Dir: c.Dir, Key: c.key}, agent, request)
			if err != nil {
				slog.Debug("a manager does not say whether it counts this host", "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, answer)
		})
	}
	wg.Wait()
	slices.SortFunc(all, func(a, b replacement.Answer) int {
		return cmp.Or(b.Timeline.Started.Compare(a.Timeline.Started), cmp.Compare(a.Hostname, b.Hostname))
	})
	return all
}

func (c *check) updateManagers() {
	remotes, _ := recovery.ReadRemotes(c.Dir) // a missing file means no known managers
	if len(remotes) > 0 {
		c.Managers = nil
	}
	for _, r := range remotes {
		if r.NodeID != c.NodeID {
			c.Managers = append(c.Managers, r.Addr)
		}
	}
}

func (c *check) describeHost(v *replacement.Verdict) {
	v.NodeID = c.NodeID
	v.ClusterID = c.cluster
	v.IsWorker = c.evidence.IsWorker
	v.Hostname, _ = os.Hostname()
	v.Addr = readFile[struct{ LocalAddr string }](c.Dir, "docker-state.json").LocalAddr
	remotes, _ := recovery.ReadRemotes(c.Dir)
	if i := slices.IndexFunc(remotes, func(r recovery.Remote) bool { return r.NodeID == c.NodeID }); i >= 0 {
		v.Addr, _, _ = net.SplitHostPort(remotes[i].Addr)
	}
}

func (c *check) running(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	containers, err := c.client.Containers(ctx)
	if err != nil {
		return nil
	}
	names := []string{}
	for _, one := range containers {
		if one.ServiceID != "" {
			one.Name, _, _ = strings.Cut(one.Name, ".")
		}
		names = append(names, one.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
