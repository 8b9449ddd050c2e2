package health

import (
	"cmp"
	"context"
	"math"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// statusTimeout bounds the request for dockerd's status. Without a leader it takes 20 s.
const statusTimeout = 700 * time.Millisecond

// MonitorOptions configure a Monitor.
type MonitorOptions struct {
	// Local describes this manager. If Local.Dir is empty, the directory comes from dockerd, or from
	// FindDir if that request fails.
	Local   LocalOptions
	FindDir func(cause error) (string, error)
	// CacheTTL is how long callers share one inspection of this manager. If it is not 0,
	// Monitor.Local is safe for concurrent use.
	CacheTTL time.Duration
	// OnVoters, if set, gets the voters from the API before their agents are queried.
	OnVoters func(Members)
}

// Monitor checks the quorum and this manager, one check at a time.
type Monitor struct {
	// Samples are the log's positions at earlier checks. A caller may save and restore them.
	Samples []quorum.Sample

	o         MonitorOptions
	api       monitorEngine
	local     Cache[Local]
	advisor   DrainAdvisor
	meter     snapshotMeter
	lease     *Lease              // of the last check
	outside   []quorum.GossipNode // of the last check
	inspector *Inspector          // made on first use, under local's lock
}

// NewMonitor returns a Monitor without contacting anything.
func NewMonitor(client *engine.Client, o MonitorOptions) *Monitor {
	return &Monitor{o: o, api: monitorEngine{Client: client, cacheTTL: o.CacheTTL, onVoters: o.OnVoters}}
}

// Check queries the API, all managers and their agents in parallel, and evaluates the replies. It
// fails with ErrNoSwarm, or if neither the API nor the log lists the voters.
func (m *Monitor) Check(ctx context.Context, o Options) (Result, error) {
	if m.o.CacheTTL == 0 {
		m.api.status = Cache[engine.Status]{}
	}
	o.Engine = &m.api
	o.Self = m.Local
	o.Advisor = &m.advisor
	o.SnapshotBytes = func(ctx context.Context, logBytes int64) int64 {
		dir, err := m.Dir(ctx)
		if err != nil || o.Replay == nil {
			return 0
		}
		return m.meter.measure(ctx, dir, logBytes, o.Replay)
	}
	o.LastLease = cmp.Or(o.LastLease, m.lease)
	o.Lease = func(ctx context.Context) *Lease { return readLease(ctx, m.api.Client, o.LastLease) }
	if o.Rates.Span == 0 {
		o.Rates = quorum.Measure(m.Samples)
	}
	if o.LastOutside == nil {
		o.LastOutside = m.outside
	}
	r, err := check(ctx, o)
	m.lease = r.Lease
	m.outside = r.Quorum.Outside
	m.Samples = quorum.AddSample(m.Samples, quorum.Sample{At: time.Now(), Term: r.Local.Term, Index: r.Local.Index, LogBytes: r.Local.LogBytes, Leader: r.Verdict.Leader})
	return r, err
}

// Local inspects this manager. It returns the errors of Dir and Inspector.Inspect.
func (m *Monitor) Local(ctx context.Context) (Local, error) {
	if m.o.CacheTTL > 0 {
		ctx = context.WithoutCancel(ctx) // others wait for the result
	}
	return m.local.Get(m.o.CacheTTL, func() (Local, error) {
		if m.inspector == nil {
			dir, err := m.Dir(ctx)
			if err != nil {
				return Local{}, err
			}
			o := m.o.Local
			o.Dir = dir
			o.Status = m.api.Status
			o.Ping = m.api.Ping
			m.inspector = NewInspector(o)
		}
		return m.inspector.Inspect(ctx)
	})
}

// Status returns the status of dockerd that Check uses. It is safe for concurrent use if Local is.
func (m *Monitor) Status(ctx context.Context) (engine.Status, error) { return m.api.Status(ctx) }

// Dir returns the swarm directory.
func (m *Monitor) Dir(ctx context.Context) (string, error) {
	if m.o.Local.Dir != "" {
		return m.o.Local.Dir, nil
	}
	st, err := m.api.Status(ctx)
	if err != nil {
		return m.o.FindDir(err)
	}
	return filepath.Join(st.DataRoot, "swarm"), nil
}

// monitorEngine caches the status for cacheTTL or, if that is 0, until the next check.
type monitorEngine struct {
	*engine.Client
	cacheTTL time.Duration
	onVoters func(Members)
	status   Cache[engine.Status]
	outside  Cache[[]quorum.GossipNode]
}

func (e *monitorEngine) Status(ctx context.Context) (engine.Status, error) {
	if e.cacheTTL > 0 {
		ctx = context.WithoutCancel(ctx)
	}
	return e.status.Get(cmp.Or(e.cacheTTL, math.MaxInt64), func() (engine.Status, error) {
		ctx, cancel := context.WithTimeout(ctx, statusTimeout)
		defer cancel()
		return e.Client.Status(ctx)
	})
}

func (e *monitorEngine) Quorum(ctx context.Context) (quorum.View, error) {
	v, err := e.Client.Quorum(ctx)
	if err == nil && e.onVoters != nil {
		e.onVoters(Members{Voters: v.Voters})
	}
	return v, err
}

// OutsideGossip caches its result: it costs three requests, so an agent repeats it less often than its checks.
func (e *monitorEngine) OutsideGossip(ctx context.Context, self string) ([]quorum.GossipNode, error) {
	const interval = 30 * time.Second
	if e.cacheTTL == 0 {
		return e.Client.OutsideGossip(ctx, self)
	}
	return e.outside.Get(interval, func() ([]quorum.GossipNode, error) { return e.Client.OutsideGossip(ctx, self) })
}
