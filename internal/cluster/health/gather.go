package health

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
)

// Gather checks the swarm and this manager, and lists the stores. After an error, the report
// holds what is known.
func Gather(ctx context.Context, h *host.Host, records Records) (*Report, error) {
	r := &Report{At: time.Now(), Version: h.Options().Version, Quorum: Quorum{Status: "unknown"}, servicesErr: errNoAPI}
	c, err := NewCollector(h)
	if err != nil {
		return r, err
	}
	c.listsLater = true
	c.findExpectedCluster(ctx)
	result, err := c.Check(ctx, records)
	result, err = c.Diagnose(ctx, result, err)
	if err != nil {
		r.Local, _ = c.monitor.Local(ctx) // this manager may answer although the swarm does not
		return r, err
	}
	r.At = time.Now()
	r.Quorum = result.Quorum
	r.Local = result.Local
	r.Local.Causes = append(FindingsOf(r.Local.Hostname, result.Quorum.Causes), FindUnfinished(r.Local.Hostname, h.Config.StateDir)...)
	dir, _ := c.monitor.Dir(ctx) // without it, r has no cluster ID either
	var wg sync.WaitGroup
	wg.Go(func() {
		if r.services, r.servicesErr = Services(ctx, h, result.Quorum); r.servicesErr == nil {
			ctx, cancel := context.WithTimeout(ctx, storeTimeout)
			defer cancel()
			r.Data = ReadDataBackups(ctx, h, result.Local.ClusterID, r.services, records.CheckNodes)
			r.Data.CompareRetentions(ctx, h, c.client)
		}
	})
	err = r.AddSnapshots(ctx, h, dir)
	wg.Wait()
	view := result.Verdict.View
	if r.Data != nil {
		view.Data = r.Data.findings(records.Agent.Schedules, true)
	}
	if !r.SnapshotsAt.IsZero() {
		view.Stores = r.currentStores()
		if backup, _ := r.Ages(); r.SnapshotsError == "" || view.Backup.At.IsZero() { // an agent may know a store that has failed now
			view.Backup.At = backup.At
		}
	}
	r.Quorum = result.judge(view).withCauses(result.Quorum.Causes).Quorum
	return r, err
}

// RefreshTimeout bounds Refresh, which may wait for an unreachable store. A store on a silent mount adds that mount's time.
const RefreshTimeout = 10 * time.Second

// Refresh brings the agent's report up to date: its list of snapshots may be minutes old.
// It works without an agent too, and fails only if the voters are unknown.
func Refresh(ctx context.Context, h *host.Host, records Records) (Report, error) {
	ctx, cancel := context.WithTimeout(ctx, RefreshTimeout+spinUpTime(ctx, h))
	defer cancel()
	now, err := Gather(ctx, h, records)
	if err != nil && now.Quorum.Voters == 0 {
		return Report{}, err
	}
	r := records.Agent
	r.At = time.Now()
	r.Version = now.Version
	r.Local = now.Local
	r.Local.Returned = records.Agent.Local.Returned
	r.Local.Unloaded = records.Agent.Local.Unloaded
	r.Replaced = nil // the caller decides that again
	r.Quorum = now.Quorum
	r.setSnapshotsError(err)
	r.SnapshotsErrorKind = now.KindOf(err)
	r.SnapshotsErrorBrief = now.SnapshotsErrorBrief
	if !now.SnapshotsAt.IsZero() {
		r.Snapshots = now.Snapshots
		r.SnapshotsAt = now.SnapshotsAt
		r.Stores = now.Stores
		r.storesAreFresh = true
	}
	r.Data, r.services, r.servicesErr = cmp.Or(now.Data, r.Data), now.services, now.servicesErr
	if r.Spool != nil { // an upload may have ended since the agent looked
		spool, _ := ReadSpool(context.WithoutCancel(ctx), h) // a slow store may have used up the time
		r.Spool = cmp.Or(spool, r.Spool)
	}
	if records.DrillErr != nil {
		slog.Warn("the report of the last drill cannot be read", "err", records.DrillErr)
	}
	r.Drill = LastDrill(r.Drill, records.Drill)
	return r, nil
}

// QuorumBy evaluates the quorum and returns by the deadline, even while a large log is being read.
// That read continues in the background, so the process should exit soon afterwards.
func QuorumBy(ctx context.Context, deadline time.Time, h *host.Host, records Records) (Quorum, error) {
	const timeToJudge = 200 * time.Millisecond
	c, err := NewCollector(h)
	if err != nil {
		return Quorum{}, err
	}
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(-timeToJudge))
	defer cancel()
	var result Result
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = c.Check(ctx, records)
		done <- err
	}()
	select {
	case err := <-done:
		return result.Quorum, err
	case <-time.After(time.Until(deadline)):
		return Quorum{}, context.DeadlineExceeded
	}
}
