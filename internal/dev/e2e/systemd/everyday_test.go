package systemd_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// everydayRow is a common trouble, or an event that is none.
type everydayRow struct {
	// name begins with the number of the trouble, so that -run TestEveryday/./^05 selects it.
	name string
	// cause brings the trouble about. The swarm is healthy before.
	cause func(*testing.T, *everydaySwarm)
	// alarm must match a notification. Without it, none may be sent, and status must be ok after cause.
	alarm string
	// isOnlyAlarm means that the consequences of the trouble must cause no further one.
	isOnlyAlarm bool
	// first is about the first problem of status on m1, and its remedy, when the alarm has come.
	// What it must never say also applies to the screens before that, and to the alarms.
	first content
	// look, if set, checks further screens while the trouble lasts.
	look func(*testing.T, *everydaySwarm)
	// choice, if set, matches the sentence of a remedy at which the operator begins. Otherwise that is the first one.
	choice string
	// byHand is the part of the repair that no printed command can do.
	byHand func(*testing.T, *everydaySwarm)
	// undo, if set, ends the trouble if the product has shown no way out. Otherwise the next row gets a new swarm.
	undo func(*testing.T, *everydaySwarm)
}

// content has patterns for a screen. They ignore case, and each line break counts as a space.
type content struct {
	names, never []string
	// before, if set, limits names to the text before its first match.
	before string
}

// everydayGroup has the rows that share a swarm. A row that renames or replaces a node, or causes many elections, comes last.
type everydayGroup struct {
	name string
	// warningDelay replaces the ten minutes for which a warning must last before its alarm.
	warningDelay time.Duration
	// hasBoundData puts the database into a directory on a mounted disk, instead of a volume.
	hasBoundData bool
	rows         []everydayRow
}

const (
	shortDelay = 40 * time.Second
	// longDelay is for the events that only their short duration tells from a trouble.
	longDelay = 150 * time.Second
)

var everydayGroups = []everydayGroup{
	{name: "maintenance", warningDelay: longDelay, rows: []everydayRow{
		restarts, managerNotEnabled, workerNotEnabled, managerDiskFull, filesDeleted, stackRemoved, drainAndNewNode, workerReinstalled,
	}},
	{name: "engines", warningDelay: shortDelay, hasBoundData: true, rows: []everydayRow{
		managerStopped, workerStopped, invalidDaemonJSON, lockedAfterReboot, portClosed, directoryMissing, imageGone, allManagersStopped, boundDataPinned,
	}},
	{name: "disks", warningDelay: shortDelay, rows: []everydayRow{
		workerDiskFull, tmpFull, storeFull, keysRevoked, storeUnresolved,
		managerDiskReadOnly, workerDiskReadOnly, managerDiskDead, workerDiskDead, pinChanged,
	}},
	{name: "services", warningDelay: shortDelay, rows: []everydayRow{
		deployments, completedService, twoServers, serverExited, vpnDown, badUpdate, labelLost, nodeRenamed, configEdited,
	}},
	{name: "changes", warningDelay: shortDelay, rows: []everydayRow{taskForgotten, stackRenamed, workerRejoined}},
}

// TestEveryday provokes the common troubles on three managers and a worker with PostgreSQL, set up as in the README.
// Its operator waits for the alarm, runs `swarmdr status`, and types what is printed until status is ok.
//
// It runs alone, with two swarms at a time. Their agents read so often that three swarms saturate two slow cores, and then
// status rightly reports nodes that do not answer in time.
func TestEveryday(t *testing.T) {
	tier.Need(t, tier.E2E)
	var groups errgroup.Group
	groups.SetLimit(2)
	for _, group := range everydayGroups {
		groups.Go(func() error {
			t.Run(group.name, group.run)
			return nil
		})
	}
	require.NoError(t, groups.Wait())
}

func (group everydayGroup) run(t *testing.T) {
	var s *everydaySwarm
	for _, row := range group.rows {
		t.Run(row.name, func(sub *testing.T) {
			if s == nil {
				s = startEverydaySwarm(t, group) // it outlives the row
			}
			isUsable := false
			defer func() {
				if !isUsable {
					s.discard(sub)
					s = nil
				}
			}()
			row.run(sub, s)
			isUsable = s.awaitCalm(sub)
		})
	}
}

func (row everydayRow) run(t *testing.T, s *everydaySwarm) {
	s.choice = row.choice
	s.addOrder(t)
	want := s.readData(t)
	begin := time.Now()
	row.cause(t, s)
	if row.alarm == "" {
		s.wantQuiet(t, begin)
	} else {
		row.repair(t, s, row.checkFirstScreen(t, s, begin))
	}
	if got := s.readData(t); got != want {
		t.Fatalf("the data is\n%s\nwant\n%s", got, want)
	}
}

func (row everydayRow) checkFirstScreen(t *testing.T, s *everydaySwarm, begin time.Time) (screen string) {
	hasAlarm := func() bool {
		return slices.ContainsFunc(s.alarms(begin), func(a loggedRequest) bool { return findIn(a.text, row.alarm) != "" })
	}
	early := map[string]string{} // by the wrong words
	var before []string
	isSent := within(s.warningDelay+2*noticeTime, 10*time.Second, func() bool {
		screen, _ := s.status(t, m1)
		wrong := row.first.wrongWords(firstProblem(screen))
		for _, words := range wrong {
			if slices.Contains(before, words) { // on a busy machine, an agent can miss the deadline of one status
				early[words] = screen
			}
		}
		before = wrong
		return hasAlarm()
	})
	if !isSent {
		t.Errorf("no alarm says %q", row.alarm)
	}

	screen, isOK := s.status(t, m1)
	t.Logf("the first screen, after %.0f s:\n%s", time.Since(begin).Seconds(), screen)
	if isOK {
		t.Error("status is ok")
	} else {
		row.first.check(t, "the first screen", firstProblem(screen))
	}
	for words, earlier := range early {
		if !slices.Contains(row.first.wrongWords(firstProblem(screen)), words) {
			t.Errorf("an earlier screen says %q:\n%s", words, earlier)
		}
	}

	if row.isOnlyAlarm {
		time.Sleep(s.warningDelay)
	}
	alarms := s.alarms(begin)
	for _, alarm := range alarms {
		t.Logf("the alarm of %s", alarm)
		content{never: row.first.never}.check(t, "the alarm", alarm.text)
	}
	if row.isOnlyAlarm && len(alarms) > 1 {
		t.Errorf("one trouble has caused %d alarms", len(alarms))
	}
	if row.look != nil {
		row.look(t, s)
	}
	return screen
}

// repair types the commands of the first screen even before the work by hand, because they must do no harm.
func (row everydayRow) repair(t *testing.T, s *everydaySwarm, screen string) {
	hasActed := s.followScreen(t, m1, screen)
	if row.byHand != nil {
		row.byHand(t, s)
		hasActed = true
	}
	if hasActed && s.followUntilOK(t) {
		return
	}
	if row.undo == nil {
		t.Fatal("the printed commands do not end the trouble")
	}
	t.Error("the printed commands do not end the trouble")
	row.undo(t, s)
	s.wantOK(t)
}

// wantQuiet ends when no agent knows a problem, so that no alarm can follow.
func (s *everydaySwarm) wantQuiet(t *testing.T, begin time.Time) {
	s.wantOK(t)
	time.Sleep(noticeTime)
	s.awaitCalm(t)
	for _, message := range s.mailbox.since(begin) {
		t.Errorf("a message was sent at %s", message)
	}
	screen, _ := s.status(t, m1)
	t.Logf("the screen afterwards:\n%s", screen)
}

func (c content) check(t *testing.T, what, screen string) {
	t.Helper()
	for _, words := range c.wrongWords(screen) {
		t.Errorf("%s says %q", what, words)
	}
	screen = onOneLine(screen)
	if limit := findIn(screen, c.before); limit != "" {
		screen, _, _ = strings.Cut(screen, limit)
		what += " before " + limit
	}
	for _, pattern := range c.names {
		if findIn(screen, pattern) == "" {
			t.Errorf("%s does not say %q", what, pattern)
		}
	}
}

func (c content) wrongWords(screen string) (all []string) {
	for _, pattern := range slices.Concat(contraryAdvice, c.never) {
		if found := findIn(screen, pattern); found != "" {
			all = append(all, found)
		}
	}
	return all
}

func findIn(text, pattern string) string {
	return regexp.MustCompile("(?i)" + pattern).FindString(onOneLine(text))
}

// within reports whether ok becomes true in time. Unlike require.Until, it lets a row go on after a failure.
func within(timeout, pause time.Duration, ok func() bool) bool {
	for deadline := time.Now().Add(timeout); !ok(); time.Sleep(pause) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
