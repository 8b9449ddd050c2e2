package membership

import (
	"slices"
	"time"
)

// The journal is one object of the swarm, so it stays small.
const (
	maxEvents   = 30
	maxReplaced = 16
)

// Journal is the state that the autopilot keeps in the swarm. Its times come from the clock of the
// host that wrote them.
type Journal struct {
	Pause *Pause `json:"pause,omitempty"`
	// LastReplacement starts the cooldown.
	LastReplacement time.Time `json:"last_replacement,omitzero"`
	// Unfinished is the time at which a step left too many or too few voters. The next step then
	// follows at once.
	Unfinished time.Time  `json:"unfinished,omitzero"`
	Promotion  *Promotion `json:"promotion,omitempty"`
	Replaced   []Replaced `json:"replaced,omitempty"`
	Events     []Event    `json:"events,omitempty"` // the oldest first
	// Done and Failed count all steps.
	Done   map[Kind]int `json:"done,omitempty"`
	Failed int          `json:"failed,omitempty"`
}

// Pause suspends the autopilot of the whole swarm.
type Pause struct {
	Until  time.Time `json:"until"`
	Reason string    `json:"reason,omitempty"`
	By     string    `json:"by"` // host name
}

// Active reports whether the pause is in effect. p may be nil.
func (p *Pause) Active(now time.Time) bool { return p != nil && now.Before(p.Until) }

func (p *Pause) hold(next Decision) Decision {
	why := "paused on " + p.By
	if p.Reason != "" {
		why += " (" + p.Reason + ")"
	}
	return Decision{Step: next.Step, Wait: why, Until: p.Until}
}

// Promotion is a promotion that is not confirmed yet.
type Promotion struct {
	Host
	// Index is the leader's last index before the promotion. The new manager must reach it.
	Index uint64 `json:"index"`
	// Voters are the managers before the promotion. A worker that gets a manager's certificate
	// overwrites that manager's name and address in the swarm.
	Voters []Host `json:"voters"`
}

// Replaced is a host that was replaced and is not a spare yet.
type Replaced struct {
	Host
	At time.Time `json:"at"`
	// Witnesses are the IDs of the voters that stayed. If the host's own log has none of
	// them, somebody forced it into a cluster of its own.
	Witnesses []string `json:"witnesses"`
	// Evicted means that its node must be removed even if it is alive.
	Evicted bool `json:"evicted,omitempty"`
	// Ineligible means that its own promotion failed.
	Ineligible bool `json:"ineligible,omitempty"`
	// DuplicateID is the ID of the manager whose certificate it got.
	DuplicateID string `json:"twin,omitempty"`
}

// Outcome is how a step ended.
type Outcome string

// The outcomes. An interrupted step may or may not have had its effect.
const (
	Begun       Outcome = "begun"
	Done        Outcome = "done"
	Failed      Outcome = "failed"
	Interrupted Outcome = "interrupted"
)

// Event is a step that was taken. At and By are the time and the host at which its outcome was
// recorded.
type Event struct {
	Step
	At      time.Time `json:"at"`
	By      string    `json:"by"`
	Outcome Outcome   `json:"outcome"`
	Error   string    `json:"error,omitempty"`
	// Voters is the number of voters before the step.
	Voters int `json:"voters,omitempty"`
	// Applied means that a change of role took effect, although it is not recorded as done.
	Applied bool `json:"applied,omitempty"`
	// Acknowledged means that an operator has resumed the autopilot since.
	Acknowledged bool `json:"acknowledged,omitempty"`
}

// String returns the outcome and the step.
func (e Event) String() string {
	text := string(e.Outcome) + ": " + e.Text
	if e.Error != "" {
		text += ": " + e.Error
	}
	return text
}

// Resume ends the pause. It also lets the autopilot repeat the steps that have failed or that
// somebody has reversed.
func (j *Journal) Resume() {
	j.Pause = nil
	for i := range j.Events {
		j.Events[i].Acknowledged = j.Events[i].Outcome != Begun
	}
}

// Begin records a step before it is taken, with everything that another leader needs to continue.
func (j *Journal) Begin(s Step, v View, p Policy, now time.Time) {
	self, _ := v.Node(v.Self)
	j.End(Interrupted, "", self.Name(), now)
	n, _ := v.Node(s.NodeID)
	j.noteApplied(n)
	voters := len(v.Voters())
	j.Events = last(append(j.Events, Event{Step: s, At: now, By: self.Name(), Outcome: Begun, Voters: voters}), maxEvents)
	switch s.Kind {
	case Demote:
		j.LastReplacement = now
		j.addReplaced(Replaced{Host: n.Host, At: now}, v)
		j.setUnfinished(voters-1 != p.Managers, now)
	case Promote:
		if voters >= p.Managers { // to balance the zones
			j.LastReplacement = now
		}
		j.Promotion = newPromotion(n, self, v)
		j.setUnfinished(true, now)
	case Confirm:
		if j.promotes(n.ID) {
			j.setUnfinished(voters != p.Managers, now)
		}
	case Remove: // its labels may have changed since the demotion
		if i := slices.IndexFunc(j.Replaced, func(r Replaced) bool { return r.ID == n.ID }); i >= 0 {
			j.Replaced[i].Labels = n.Labels
		}
	case Retire:
		j.setUnfinished(voters-1 != p.Managers, now)
	case Evict, Separate:
		j.beginEviction(s, v, now)
	}
}

// noteApplied records what the label of a node shows about its last step, before the next step
// overwrites that label.
func (j *Journal) noteApplied(n Node) {
	for i, e := range slices.Backward(j.Events) {
		if e.NodeID == n.ID {
			j.Events[i].Applied = e.Applied || (e.Outcome != Done && e.changesRole() && n.lastStepIs(e.Kind))
			return
		}
	}
}

func newPromotion(n, leader Node, v View) *Promotion {
	p := &Promotion{Host: n.Host}
	if leader.Agent != nil {
		p.Index = leader.Agent.Index
	}
	for _, voter := range v.Voters() {
		p.Voters = append(p.Voters, voter.Host)
	}
	return p
}

func (j *Journal) beginEviction(s Step, v View, now time.Time) {
	if r, _ := j.FindReplaced(s.NodeID); !r.Evicted {
		n, _ := v.Node(s.NodeID)
		j.addReplaced(Replaced{Host: j.beforePromotion(n), At: now, Evicted: true, Ineligible: s.Kind == Evict}, v)
	}
	if worker, ok := v.Node(s.Other); ok {
		j.addReplaced(Replaced{Host: worker.Host, At: now, Evicted: true, DuplicateID: s.NodeID}, v)
	}
	j.Unfinished = now
	if s.Kind == Separate { // until Evict is done, the promotion may still succeed
		j.Promotion = nil
	}
}

// beforePromotion returns a voter as it was when the open promotion began.
func (j *Journal) beforePromotion(n Node) Host {
	if j.Promotion != nil {
		if i := slices.IndexFunc(j.Promotion.Voters, func(h Host) bool { return h.ID == n.ID }); i >= 0 {
			return j.Promotion.Voters[i]
		}
	}
	return n.Host
}

// Open reports whether the last step has no outcome yet.
func (j *Journal) Open() bool { return len(j.Events) > 0 && j.Events[len(j.Events)-1].Outcome == Begun }

// End records the outcome of the open step, if there is one. by is a host name.
func (j *Journal) End(outcome Outcome, failure, by string, now time.Time) {
	if !j.Open() {
		return
	}
	e := &j.Events[len(j.Events)-1]
	e.Outcome = outcome
	e.Error = failure
	e.By = by
	e.At = now
	switch outcome {
	case Failed:
		j.Failed++
	case Done:
		j.complete(e.Step)
	}
}

func (j *Journal) complete(s Step) {
	if j.Done == nil {
		j.Done = map[Kind]int{}
	}
	j.Done[s.Kind]++
	switch {
	case s.Kind == Confirm && j.promotes(s.NodeID):
		j.Promotion = nil
		j.dropReplaced(s.NodeID)
	case s.Kind == Evict:
		j.Promotion = nil
	case s.Kind == Adopt:
		j.dropReplaced(s.Other)
	case s.Kind == Forget:
		j.dropReplaced(s.NodeID)
	}
}

func (j *Journal) promotes(id string) bool { return j.Promotion != nil && j.Promotion.ID == id }

func (j *Journal) setUnfinished(unfinished bool, now time.Time) {
	j.Unfinished = time.Time{}
	if unfinished {
		j.Unfinished = now
	}
}

// FindReplaced returns the replaced host that had this node ID.
func (j *Journal) FindReplaced(id string) (Replaced, bool) {
	if i := slices.IndexFunc(j.Replaced, func(r Replaced) bool { return r.ID == id }); i >= 0 {
		return j.Replaced[i], true
	}
	return Replaced{}, false
}

func (j *Journal) addReplaced(r Replaced, v View) {
	for _, n := range v.filter(Node.alive) {
		if n.ID != r.ID && n.ID != r.DuplicateID {
			r.Witnesses = append(r.Witnesses, n.ID)
		}
	}
	j.dropReplaced(r.ID)
	j.Replaced = last(append(j.Replaced, r), maxReplaced)
}

func (j *Journal) dropReplaced(id string) {
	j.Replaced = slices.DeleteFunc(j.Replaced, func(r Replaced) bool { return r.ID == id })
}

// count returns how many events match, and the newest of them.
func (j *Journal) count(match func(Event) bool) (n int, newest Event) {
	for _, e := range j.Events {
		if match(e) {
			n = n + 1
			newest = e
		}
	}
	return n, newest
}

func last[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }

// HasRecentStep reports whether a step began so recently that its effects must still be checked.
func (j Journal) HasRecentStep(now time.Time) bool {
	return len(j.Events) > 0 && now.Sub(j.Events[len(j.Events)-1].At) < unfinishedTimeout
}
