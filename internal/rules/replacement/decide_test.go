package replacement

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func hour(n int) time.Time { return time.Date(2027, 1, 1, n, 0, 0, 0, time.UTC) }

func presentUntil(n int) Presence { return Presence{}.SeenAt(hour(0)).SeenAt(hour(n)) }

// In each case, the host was lost at 10:00, unless the case changes that. The recovery has begun at 11:00.
func TestDecide(t *testing.T) {
	initial := workload.Fork{ID: "initial"}
	recovered := workload.Fork{ID: "second", Started: hour(11)}
	stored := []Recovery{{Fork: recovered, Hostname: "new"}}
	rehearsal := []Recovery{{Fork: recovered, Hostname: "new", IsRehearsal: true}}
	lost := presentUntil(10).Interrupted()
	peer := func(m Membership, timeline workload.Fork) Answer {
		return Answer{Hostname: "peer", Membership: m, Timeline: timeline, Presence: lost}
	}
	awaiting := func(at time.Time) Answer {
		a := peer(Member, recovered)
		a.Listing = &Listing{Labels: map[string]string{successor.AwaitedLabel: at.Format(time.RFC3339Nano)}}
		return a
	}
	removal := &Verdict{By: "peer", Timeline: "second", Recovered: hour(11), IsRemoved: true}
	type managers = []Answer
	for name, c := range map[string]struct {
		Evidence
		by string
	}{
		"all hosts were recovered":         {Evidence{Recoveries: stored}, "new"},
		"the old managers have a leader":   {Evidence{Recoveries: stored, Managers: managers{peer(Member, initial)}}, "new"},
		"it returned during the recovery":  {Evidence{Recoveries: stored, Presence: lost.SeenAt(hour(12))}, "new"},
		"it ran, but was cut off":          {Evidence{Recoveries: rehearsal, Presence: presentUntil(12).CutOff(hour(10), hour(12)).CutOff(hour(10), hour(13))}, "new"},
		"the store has failed briefly":     {Evidence{Recoveries: stored, Presence: presentUntil(12).CutOff(hour(10), hour(12))}, ""},
		"it was removed":                   {Evidence{Managers: managers{peer(Removed, initial)}}, "peer"},
		"the survivor outranks old peers":  {Evidence{Managers: managers{peer(Member, initial), peer(Removed, recovered)}}, "peer"},
		"a forced cluster took its vote":   {Evidence{HasLog: true, Managers: managers{peer(Stale, initial)}}, ""},
		"a recovery took its vote":         {Evidence{HasLog: true, Managers: managers{peer(Stale, recovered)}}, "peer"},
		"the recovery awaits it":           {Evidence{HasLog: true, Recoveries: stored, Managers: managers{awaiting(recovered.Started.Add(time.Minute))}}, ""},
		"an earlier one has awaited it":    {Evidence{HasLog: true, Managers: managers{awaiting(recovered.Started.Add(-time.Minute))}}, "peer"},
		"a successor has its ID":           {Evidence{HasLog: true, Managers: managers{peer(Member, recovered)}}, "peer"},
		"dockerd has wiped its log since":  {Evidence{Previous: removal, Managers: managers{peer(Member, recovered)}}, "peer"},
		"a successor has a worker's ID":    {Evidence{IsWorker: true, Managers: managers{{Hostname: "peer", Membership: Member, Timeline: recovered, Listing: &Listing{IsVoter: true}}}}, "peer"},
		"a removed worker":                 {Evidence{IsWorker: true, Managers: managers{peer(Removed, initial)}}, "peer"},
		"a worker of replaced managers":    {Evidence{IsWorker: true, Managers: managers{{Membership: Member, Timeline: initial, Replaced: &stored[0]}}}, "new"},
		"the store no longer answers":      {Evidence{Previous: &Verdict{By: "new", Timeline: "second", Recovered: hour(11)}}, "new"},
		"the survivor no longer answers":   {Evidence{Previous: removal, Managers: managers{peer(Member, initial)}}, "peer"},
		"accepted before the recovery":     {Evidence{Recoveries: stored, Accepted: hour(9)}, "new"},
		"a power cut, or no store answers": {Evidence{Managers: managers{peer("", initial)}}, ""},
		"a power cut after a rehearsal":    {Evidence{Recoveries: stored, Presence: presentUntil(12).Interrupted()}, ""},
		"the store shows a rehearsal":      {Evidence{Recoveries: rehearsal}, ""},
		"a locked peer saw a rehearsal":    {Evidence{Recoveries: stored, Managers: managers{{Timeline: initial, Presence: presentUntil(12).Interrupted()}}}, ""},
		"the record begins later":          {Evidence{Recoveries: stored, Presence: Presence{}.SeenAt(hour(12)).Interrupted()}, ""},
		"rolled back or accepted":          {Evidence{Recoveries: stored, Accepted: hour(12), Previous: removal}, ""},
		"accepted on a peer":               {Evidence{Recoveries: stored, Managers: managers{{Timeline: initial, Accepted: hour(12)}}}, ""},
		"a removal is overruled":           {Evidence{Overruled: "initial", Managers: managers{peer(Removed, initial)}}, ""},
		"its own recovery":                 {Evidence{Recoveries: stored, Timeline: recovered}, ""},
		"the recovery has kept a worker":   {Evidence{IsWorker: true, Recoveries: stored, Previous: removal, Managers: managers{peer(Member, recovered)}}, ""},
		"an old manager denies a new one":  {Evidence{Timeline: recovered, Managers: managers{peer(Removed, initial)}}, ""},
		"only a forced minority denies it": {Evidence{Managers: managers{peer(Removed, initial), peer(Member, initial)}}, ""},
		"it is being promoted":             {Evidence{Managers: managers{peer(Stale, initial)}}, ""},
		"a manager confirms a worker":      {Evidence{IsWorker: true, Recoveries: stored, Managers: managers{{Membership: Member, Timeline: initial}}}, ""},
	} {
		if c.Timeline.ID == "" {
			c.Timeline = initial
		}
		if c.Presence.Since.IsZero() {
			c.Presence = lost
		}
		if v := Decide(c.Evidence); (v == nil) != (c.by == "") || (v != nil && v.By != c.by) {
			t.Errorf("%s: the verdict is %v, want a replacement by %q", name, v, c.by)
		}
	}
}

func TestForgottenSilenceIsNoPresence(t *testing.T) {
	p := presentUntil(0)
	for n := range 2 * maxSilences {
		p = p.Interrupted().SeenAt(hour(2*n + 2))
	}
	if len(p.Silences) != maxSilences || p.wasPresent(hour(1)) {
		t.Errorf("the presence is %+v", p)
	}
}
