package agent

import (
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// evidenceDelays are the times of the backups after a voter has become unreachable. A backup at once would prove nothing,
// because that manager allows for two clocks. The first backup precedes the alarm. The second is for a manager that has
// noticed the cut one check later.
var evidenceDelays = []time.Duration{replacement.ClockMargin + 3*time.Second, time.Minute}

// A link that flaps gets evidenceBurst backups, and then one in each evidencePause.
const (
	evidenceBurst = 4
	evidencePause = 5 * time.Minute
)

// evidenceRetry is the pause after a failed backup. It doubles with each further failure, up to evidencePause.
const evidenceRetry = 5 * time.Second

// backUpForAbsent stores the evidence that the swarm still has a quorum. It keeps a manager that is cut off from recovering.
func (a *Agent) backUpForAbsent(ctx context.Context) error {
	outages := newOutages()
	makesBackups := func(s config.Schedule) bool { return len(s.Run) > 0 && s.Run[0] == "backup" }
	return await.Until(ctx, time.Second, func() (bool, error) {
		r := a.Newest()
		if r == nil || !slices.ContainsFunc(a.config().Schedules, makesBackups) {
			return false, nil
		}
		begin := time.Now()
		if !outages.isDue(r, begin) {
			return false, nil
		}
		if a.runUnscheduled(ctx, []string{"backup", "--mode", "hot"}) {
			outages.succeeded(begin)
		} else {
			outages.failed(time.Now())
		}
		return false, nil
	})
}

// outages remembers since when each other voter is unreachable.
type outages struct {
	since      map[string]time.Time
	backedUp   time.Time
	limit      *rate.Limiter // counts only the backups that succeed
	retryAt    time.Time
	retryPause time.Duration
}

func newOutages() *outages {
	return &outages{limit: rate.NewLimiter(rate.Every(evidencePause), evidenceBurst)}
}

// isDue reports whether this agent must back up now. A backup that the limit refuses stays due.
func (o *outages) isDue(r *health.Report, now time.Time) bool {
	d := r.Diagnose()
	before := o.since
	o.since = map[string]time.Time{}
	for _, n := range d.Voters(func(n reach.Node) bool { return n.Link == reach.LinkDown }) {
		o.since[n.ID] = now
		if since, wasDown := before[n.ID]; wasDown {
			o.since[n.ID] = since
		}
	}
	if now.Before(o.retryAt) || o.limit.TokensAt(now) < 1 {
		return false
	}
	return d.Quorum == reach.Here && isFirstOfMajority(r) && o.lacksBackup(now)
}

func (o *outages) succeeded(begin time.Time) {
	o.limit.ReserveN(begin, 1)
	o.backedUp = begin
	o.retryPause = 0
}

func (o *outages) failed(now time.Time) {
	if now.Sub(o.retryAt) > evidencePause { // the earlier failures belong to another outage
		o.retryPause = 0
	}
	o.retryPause = min(max(2*o.retryPause, evidenceRetry), evidencePause)
	o.retryAt = now.Add(o.retryPause)
}

func (o *outages) lacksBackup(now time.Time) bool {
	for _, since := range o.since {
		for _, delay := range evidenceDelays {
			if due := since.Add(delay); !now.Before(due) && o.backedUp.Before(due) {
				return true
			}
		}
	}
	return false
}

// isFirstOfMajority ignores the agent of a manager that is cut off, which may still answer.
func isFirstOfMajority(r *health.Report) bool {
	return !slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool {
		return m.NodeID < r.Local.NodeID && m.Local != nil && m.Reach == quorum.Reachable.String()
	})
}
