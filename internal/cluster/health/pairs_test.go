package health_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// slowDelay has the five minutes between two readings of the store, the ten of a warning, and two checks.
	slowDelay = 17 * time.Minute
	// fastDelay is for an urgent problem that each check finds.
	fastDelay = 3 * time.Minute
	// settling is how long a consequence may stay silent after its cause has ended.
	settling = 10 * time.Minute
)

// trouble is a fault, and what the operator must be told.
type trouble struct {
	fault
	delay time.Duration
	// alarm matches a message that reports it, and allClear one that says that it has ended. A trouble without an alarm only hinders others.
	alarm, allClear string
}

func managerOutage(name, what string) trouble {
	delay := map[string]time.Duration{isOff: slowDelay, portClosed: slowDelay, engineStopped: fastDelay}[what]
	alarm := name + ` \(.* unreachable|` + name + ": dockerd is not running"
	if what == portClosed { // from its side, the others are unreachable
		alarm += "|cannot reach a quorum(?s).*on " + name
	}
	return trouble{fault{name, what}, delay, alarm, "resolved: (m. and )?" + name + ".* reachable again|dockerd on " + name + " shows no fault"}
}

var troubles = []trouble{
	managerOutage("m1", engineStopped),
	managerOutage("m1", isOff),
	managerOutage("m2", portClosed),
	managerOutage("m3", engineStopped),
	{fault{"m1", agentStopped}, slowDelay, "agent on m1", "agent on m1"},
	{fault{"m1", isMute}, 0, "", ""},
	{fault{"m2", expiryFails}, fastDelay, `schedule expire fails|m2 \(.* unreachable(?s).*its schedules`, "schedule expire"},
	{fault{"m3", willNotStart}, fastDelay, "m3: dockerd will not start", "dockerd on m3 shows no fault"},
	{fault{"m3", diskIsLow}, slowDelay, "m3 has .* left", "disk of m3 has free"},
	{fault{"m3", diskIsFull}, fastDelay, "critical: m3 has .* left", "disk of m3 has free"},
	{fault{"w1", isOff}, slowDelay, "w1 is down", "w1 can"},
	{fault{"w1", agentStopped}, slowDelay, "w1 cannot back up its data: its agent", "w1 can"},
	{fault{"w1", lacksRestic}, slowDelay, "w1 cannot back up its data: restic", "restic"},
	{fault{"w1", diskIsFull}, slowDelay, "critical: w1 has .* left", "disk of w1 has free"},
	{fault{"w2", engineStopped}, slowDelay, "dockerd.* w2|w2.* dockerd", "w2 can"},
	{fault{"db", hasNoTask}, slowDelay, "service db has no running task|(?s)w1 has 0 B.*outages of the services with data there", "service db has a task"},
	{fault{"db", dumpFails}, slowDelay, "dump of db", "backup.* db"},
	{fault{"files", dumpFails}, slowDelay, "dump of files", "backup.* files"},
	{fault{"store", isUnreadable}, slowDelay, "cannot be read: name-unresolved", "stores? can be read"},
	{fault{"store", rejectsItsKeys}, slowDelay, "cannot be read: keys-rejected", "stores? can be read"},
}

func (t trouble) String() string { return t.subject + " " + t.what }

// canObserve reports whether any running agent could learn of a trouble, and tell it from the other one. It knows nothing of the rules
// for messages.
func (w *world) canObserve(t trouble) bool {
	isManager := slices.Contains(managerNames, t.subject)
	switch t.what {
	case isOff, portClosed:
		return isManager || w.hasQuorum()
	case isUnreadable:
		return true
	case rejectsItsKeys:
		return !w.has("store", isUnreadable)
	case agentStopped:
		return w.runsEngine(t.subject) && w.hasQuorum()
	case engineStopped:
		return !w.has(t.subject, isOff) && (isManager || w.hasQuorum())
	case expiryFails, willNotStart, diskIsFull:
		return w.runsAgent(t.subject) && (isManager || w.hasQuorum())
	case diskIsLow:
		return w.runsAgent(t.subject) && !w.has(t.subject, diskIsFull)
	case lacksRestic:
		return w.runsAgent(t.subject) && w.hasQuorum()
	case hasNoTask:
		return w.runsEngine(homes[t.subject]) && w.hasQuorum() && w.storeError() == "" // the records say which services have data
	}
	home := homes[t.subject]
	return w.runsEngine(home) && w.runsAgent(home) && !w.has(home, lacksRestic) && w.hasQuorum() && w.storeError() == ""
}

// trial plays troubles, and notes each breach of the rules.
type trial struct {
	*world
	present  []trouble
	since    map[fault]time.Time
	breaches []string
}

func (r *trial) breachf(format string, args ...any) {
	r.breaches = append(r.breaches, fmt.Sprintf(format, args...))
}

// sent returns the alarms or the all-clears since a time that match a pattern.
func (r *trial) sent(since time.Time, isAllClear bool, pattern string) (all []sentMessage) {
	matches := regexp.MustCompile(pattern).MatchString
	for _, m := range r.messages {
		text := m.Text
		if isAllClear {
			text, _, _ = strings.Cut(text, "\n")
		}
		if m.at.After(since) && strings.HasPrefix(text, "resolved") == isAllClear && matches(text) {
			all = append(all, m)
		}
	}
	return all
}

func (r *trial) begin(t trouble) {
	r.set(t.fault, true)
	r.present = append(r.present, t)
	r.since[t.fault] = time.Now()
	delay := t.delay
	if !r.runsAgent(t.subject) { // only its own agent knows why a manager is down
		delay = slowDelay
	}
	r.pass(delay)
	r.wantAlarm(t)
	r.pass(slowDelay - delay)
}

func (r *trial) wantAlarm(t trouble) {
	since := r.since[t.fault]
	if slices.Contains([]string{isOff, engineStopped, diskIsLow, hasNoTask, expiryFails}, t.what) { // the alarm for a worse trouble of that host may have named it
		since = r.begun
	}
	if t.alarm != "" && r.canObserve(t) && len(r.sent(since, false, t.alarm)) == 0 {
		r.breachf("no alarm says that %s", t)
	}
}

// end also wants the alarm for a trouble that the ended one has hidden.
func (r *trial) end(t trouble) {
	r.wantNoAllClear()
	r.set(t.fault, false)
	r.present = slices.DeleteFunc(r.present, func(other trouble) bool { return other == t })
	if len(r.present) == 0 {
		r.pass(slowDelay)
		return
	}
	r.pass(slowDelay + settling)
	r.wantAlarm(r.present[0])
}

func (r *trial) wantNoAllClear() {
	for _, t := range r.present {
		if t.alarm == "" {
			continue
		}
		for _, m := range r.sent(r.since[t.fault], true, t.allClear) {
			r.breachf("an all-clear comes although %s: %s", t, m.Title)
		}
	}
}

func play(t *testing.T, steps func(*trial)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &trial{world: newWorld(t), since: map[fault]time.Time{}}
		r.pass(time.Minute)
		steps(r)
		if len(r.breaches) == 0 {
			return
		}
		for _, m := range r.messages {
			t.Logf("%3.0f  %s", m.at.Sub(r.begun).Minutes(), m.Title)
		}
		t.Error(strings.Join(slices.Compact(r.breaches), "\n"))
	})
}

func TestOneAlarmForATrouble(t *testing.T) {
	for _, one := range troubles {
		t.Run(one.String(), func(t *testing.T) {
			play(t, func(r *trial) {
				r.begin(one)
				r.pass(2 * time.Hour)
				r.end(one)
				want := min(len(one.alarm), 1)
				if len(r.messages) != 2*want || len(r.sent(r.begun, true, one.allClear)) != want {
					r.breachf("want %d alarms, and as many all-clears", want)
				}
			})
		})
	}
}

// TestFlappingCause has a store that is down for five minutes in ten, so that it never lasts long enough for a warning of its own.
func TestFlappingCause(t *testing.T) {
	play(t, func(r *trial) {
		r.set(fault{"db", dumpFails}, true)
		r.set(fault{"store", isUnreadable}, true)
		for i := range 8 {
			r.pass(5 * time.Minute)
			r.set(fault{"store", isUnreadable}, i%2 == 1)
		}
		if len(r.sent(r.begun, false, "dump of db|cannot be read(?s).*failed, missing or overdue backups")) == 0 {
			r.breachf("no alarm names the failing backup")
		}
	})
}

// TestPairsOfTroubles lets the first trouble stand, and the second begin. Then they end, in either order.
func TestPairsOfTroubles(t *testing.T) {
	for _, first := range troubles {
		for _, second := range troubles {
			if first == second {
				continue
			}
			for _, order := range [][2]trouble{{first, second}, {second, first}} {
				t.Run(fmt.Sprintf("%s, %s, no longer %s", first, second, order[0]), func(t *testing.T) {
					play(t, func(r *trial) {
						r.begin(first)
						r.begin(second)
						r.end(order[0])
						r.end(order[1])
					})
				})
			}
		}
	}
}
