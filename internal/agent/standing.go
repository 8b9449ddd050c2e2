package agent

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// The pause between two decisions grows with the time since the last change, within these limits.
	minDecisionPause = 15 * time.Second
	maxSilentPause   = 5 * time.Minute
	maxDecisionPause = time.Hour
	// A longer delay between two rounds means that the machine was suspended.
	maxRoundDelay = 30 * time.Second
	// rewindTimeout is how long a rewind may keep a manager out of its swarm without an alarm.
	rewindTimeout = 10 * time.Minute
	// departureTimeout is that time for a manager that has left, and cannot ask whether a rewind is the reason.
	departureTimeout = 3 * time.Minute
)

// sentry records when this host is part of a working swarm, and decides after each silence whether it was replaced.
// Only run uses the fields from record on.
type sentry struct {
	a        *Agent
	started  time.Time
	requests chan chan struct{}
	// latest is nil until the first round has ended.
	latest atomic.Pointer[standing.Record]
	// ended is when the last round ended.
	ended atomic.Pointer[time.Time]

	record                   standing.Record
	changed, decided, listed time.Time
	// listing is the last observation of the stores, and reached is when one last answered.
	listing *observation
	reached time.Time
	saveErr errorLatch
}

func newSentry(a *Agent) *sentry {
	now := time.Now()
	return &sentry{a: a, started: now, requests: make(chan chan struct{}, 16), record: standing.Read(a.initial.StateDir), changed: now, reached: now}
}

// current returns the record without waiting.
func (s *sentry) current() standing.Record {
	if r := s.latest.Load(); r != nil {
		return *r
	}
	return standing.Read(s.a.initial.StateDir)
}

func (s *sentry) isReplaced() bool { return s.current().Verdict != nil }

// hasDecided is false while the first decision may yet hide the other problems of this host.
func (s *sentry) hasDecided() bool { return s.latest.Load() != nil || s.isSettled() }

// mayBeRewound reports whether a manager runs a rewind, or this one has just left its swarm while the agent was running. The other
// managers of a rewind do that, and cannot ask anybody without a certificate.
func (s *sentry) mayBeRewound(managers []health.Member) bool {
	seen := s.current().Presence.Seen
	if seen.Before(s.started) || time.Since(seen) > rewindTimeout {
		return false
	}
	if standing.HasLeft(s.a.dir) && len(s.a.roster.Peers()) > 1 {
		return time.Since(seen) < departureTimeout
	}
	if slices.ContainsFunc(managers, func(m health.Member) bool { return m.Local != nil && m.Local.Rewinding }) {
		return true
	}
	return standing.IsRewinding(s.a.initial.StateDir)
}

// isSettled reports whether nothing has happened since this host was last known to be in the real swarm.
func (s *sentry) isSettled() bool {
	r := s.current()
	if r.Presence.Since.IsZero() {
		return r.Verdict == nil
	}
	return r.Verdict == nil && s.latest.Load() != nil && !r.Presence.IsSilent() && !s.hasSlept()
}

func (s *sentry) hasSlept() bool {
	ended := s.ended.Load()
	return ended != nil && s.isOverdue(*ended)
}

// isOverdue uses the wall clock, because the monotonic clock stops with a suspended machine.
func (s *sentry) isOverdue(last time.Time) bool {
	return time.Since(last.Round(0)) > time.Duration(s.a.config().Agent.Interval)+maxRoundDelay
}

// check returns replacement.ErrReplaced if this host must do no work. In doubt it decides again first, but a store that
// does not answer only delays it.
func (s *sentry) check(ctx context.Context) error {
	if s.isSettled() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, standing.Timeout)
	defer cancel()
	done := make(chan struct{})
	select {
	case s.requests <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
	return s.current().Verdict.Err()
}

func (s *sentry) run(ctx context.Context) error {
	_ = await.Done(ctx, func() (bool, error) { return s.a.Newest() != nil, nil })
	var waiting []chan struct{}
	for ctx.Err() == nil {
		for len(s.requests) > 0 {
			waiting = append(waiting, <-s.requests)
		}
		s.round(ctx, len(waiting) > 0)
		for _, done := range waiting {
			close(done)
		}
		waiting = nil
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(s.a.config().Agent.Interval)):
		case done := <-s.requests:
			waiting = append(waiting, done)
		}
	}
	return nil
}

func (s *sentry) round(ctx context.Context, isRequested bool) {
	before := s.current()
	r := &s.record
	id, isWorker := standing.Node(s.a.dir)
	if id != "" && id != r.NodeID {
		*r = standing.Record{NodeID: id}
		s.decided = time.Time{}
	}
	r.Dir = s.a.dir
	if standing.IsOverruled(s.a.initial.StateDir, r.Verdict) {
		r.Verdict = nil
	}
	switch {
	case id == "":
		r.Presence = r.Presence.Interrupted()
	case !isWorker:
		s.watchManager(ctx, isRequested)
	case isRequested || s.isDue(maxSilentPause):
		if s.decide(ctx) {
			r.Presence = replacement.Presence{}.SeenAt(time.Now())
			s.save()
		}
	}
	s.publish(before)
}

func (s *sentry) watchManager(ctx context.Context, isRequested bool) {
	r := &s.record
	report := s.a.Newest()
	works := s.isWorking(report)
	isFirst := s.latest.Load() == nil
	if !works || s.hasSlept() || (isFirst && !r.HasSameTerm()) {
		r.Presence = r.Presence.Interrupted()
	}
	s.noteIsolation(report)
	isSilent := r.Presence.IsSilent()
	isCutOff := s.hasLostStores()
	isConfirmed := !isSilent
	switch {
	case isSilent, !works, r.Verdict != nil:
		mayEnd := works && r.Verdict == nil && s.listing.err == nil
		isConfirmed = (isRequested || mayEnd || s.isDue(maxSilentPause)) && s.decideOrCutOff(ctx)
	case isCutOff:
		isConfirmed = s.decideOrCutOff(ctx)
	case r.Timeline.ID == "", len(r.Presence.Suspect(time.Now())) > 0:
		if s.isDue(maxDecisionPause) {
			s.decide(ctx)
		}
	}
	if works && isConfirmed && r.Verdict == nil {
		r.Presence = r.Presence.SeenAt(report.At.Round(0))
		r.Term = report.Local.Term
		s.rememberListing(ctx)
	}
	s.save()
}

func (s *sentry) noteIsolation(report *health.Report) {
	r := &s.record
	if !s.isOverdue(report.At) {
		r.Isolation = r.Isolation.Observed(report.Quorum.Reach(), report.At.Round(0))
	}
	if r.Isolation.Since.IsZero() {
		r.Partition = nil
	}
}

func (s *sentry) decideOrCutOff(ctx context.Context) (isConfirmed bool) {
	begin := time.Now().Round(0)
	if isConfirmed = s.decide(ctx); isConfirmed {
		s.reached = begin
	} else {
		s.record.Presence = s.record.Presence.CutOff(s.reached, begin)
	}
	return isConfirmed
}

// rememberListing does for a manager what each decision does for a worker.
func (s *sentry) rememberListing(ctx context.Context) {
	if time.Since(s.listed) >= s.pause(maxSilentPause) {
		s.listed = time.Now()
		s.record.Listing = cmp.Or(standing.AskSwarm(ctx, s.a.client, s.record.NodeID).Listing, s.record.Listing)
	}
}

// isWorking is false during a cold backup too. That silence is too short to be kept.
func (s *sentry) isWorking(r *health.Report) bool {
	return r.Quorum.HasQuorum && r.Quorum.Source == "api" && !s.isOverdue(r.At)
}

// hasLostStores reports each listing that no store has answered once.
func (s *sentry) hasLostStores() bool {
	last := s.listing
	s.listing = s.a.store.last()
	if s.listing.SnapshotsAt.After(s.reached) {
		s.reached = s.listing.SnapshotsAt
		return false
	}
	return s.listing != last && s.listing.err != nil
}

func (s *sentry) isDue(maxPause time.Duration) bool {
	if v := s.record.Verdict; v != nil && v.IsRemoved { // see returnTimeout
		maxPause = minDecisionPause
	}
	return time.Since(s.decided) >= s.pause(maxPause)
}

func (s *sentry) pause(maxPause time.Duration) time.Duration {
	return min(max(time.Since(s.changed)/10, minDecisionPause), maxPause)
}

// decide returns standing.Result.IsConfirmed.
func (s *sentry) decide(ctx context.Context) (isConfirmed bool) {
	s.save() // the child reads it
	answer, _, err := s.a.program.query(ctx, standing.QueryTimeout, topicStanding)
	s.decided = time.Now()
	if err != nil || answer.Standing == nil {
		s.a.log.Debug("cannot decide whether this host was replaced", "err", err)
		return false
	}
	s.record.Known = answer.Standing.Known
	if v := s.record.Verdict; v != nil && autopilot.Rejoining(s.a.initial.StateDir) {
		v.IsProvisional = true
	}
	s.save()
	return answer.Standing.IsConfirmed
}

func (s *sentry) save() {
	if err := s.record.Save(s.a.initial.StateDir); s.saveErr.isNew(err) {
		s.a.log.Error("cannot record that this host is in the swarm", "err", err)
	}
}

func (s *sentry) publish(before standing.Record) {
	s.ended.Store(new(time.Now()))
	isFirst := s.latest.Swap(new(s.record)) == nil
	v := s.record.Verdict
	if before.Presence.IsSilent() != s.record.Presence.IsSilent() {
		s.changed = time.Now()
	}
	if (before.Verdict == nil) != (v == nil) {
		s.changed = time.Now()
		s.logChange(v)
		trySend(s.a.shipping.changed)
		s.a.kit.wake()
	}
	if isFirst || v != before.Verdict || s.record.DemotedBy != before.DemotedBy {
		s.a.watcher.wake()
	}
}

func (s *sentry) logChange(v *replacement.Verdict) {
	if v == nil {
		s.a.log.Warn("this host no longer counts as replaced, so the agent resumes its work")
		return
	}
	s.a.log.Error("the agent has stopped its work; see `swarmdr status`", "why", v.String())
}
