package autopilot

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func newKey(t *testing.T) unlock.Key {
	key, err := unlock.GenerateKey()
	require.NoError(t, err)
	return key
}

func TestLeaderChangesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*fakeSwarm)
		next    string // part of the leader's status
	}{
		"the mode is advise": {func(s *fakeSwarm) { s.host("m1").config.Autopilot.Mode = "advise" }, "demote m3"},
		"it is paused":       {func(s *fakeSwarm) { require.NoError(s.t, s.setPause()) }, "paused on m2"},
		"the CA rotates":     {func(s *fakeSwarm) { s.rotating = true }, "the CA is being rotated"},
		"a backup runs":      {func(s *fakeSwarm) { s.host("m2").busy = true }, "a backup or a recovery runs on m2"},
		"agents disagree":    {func(s *fakeSwarm) { s.host("m2").config.Autopilot.Managers = 5 }, "autopilot.managers is 5 on m2"},
		"the quorum is lost": {func(s *fakeSwarm) { s.kill("m2") }, "the swarm does not answer"},
		"m3 is drained":      {func(s *fakeSwarm) { s.host("m3").spec.Availability = swarm.NodeAvailabilityDrain }, "m3 is drained"},

		"the lease cannot be read":   {func(s *fakeSwarm) { s.on("read "+lease.Name, fail) }, errInjected.Error()},
		"the journal cannot be read": {func(s *fakeSwarm) { s.on("read "+JournalName, fail) }, errInjected.Error()},
		"the cluster cannot be read": {func(s *fakeSwarm) { s.on("read cluster", fail) }, errInjected.Error()},
		"the key cannot be read":     {func(s *fakeSwarm) { s.on("read key", fail) }, errInjected.Error()},
		"the journal is damaged":     {func(s *fakeSwarm) { s.putConfig(JournalName, nil) }, "is not an autopilot journal"},

		"the lease cannot be written":   {func(s *fakeSwarm) { s.on("write "+lease.Name, fail) }, "demote m3"},
		"the journal cannot be written": {func(s *fakeSwarm) { s.on("write "+JournalName, fail) }, "demote m3"},
	} {
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
				c.prepare(s)
				s.replace()
				s.wantChanges()
				wantText(t, s.host("m1").pilot.Status().Next, c.next)
			})
		})
	}
}

func TestIneligibleSpareIsNotPromoted(t *testing.T) {
	key, otherKey := newKey(t), newKey(t)
	for name, c := range map[string]struct {
		prepare func(*fakeSwarm, *fakeHost)
		reason  string // empty if the spare is eligible
	}{
		"eligible":       {func(*fakeSwarm, *fakeHost) {}, ""},
		"no key":         {func(_ *fakeSwarm, h *fakeHost) { h.key = unlock.Key{} }, "does not have the unlock key"},
		"wrong key":      {func(_ *fakeSwarm, h *fakeHost) { h.key = otherKey }, "does not have the unlock key"},
		"closed port":    {func(_ *fakeSwarm, h *fakeHost) { h.firewalled = true }, "cannot use its port 2377"},
		"no agent":       {func(_ *fakeSwarm, h *fakeHost) { h.agentDown = true }, errUnreachable.Error()},
		"mode advise":    {func(_ *fakeSwarm, h *fakeHost) { h.config.Autopilot.Mode = "advise" }, "autopilot.mode"},
		"refuses checks": {func(s *fakeSwarm, _ *fakeHost) { s.on("listen w1", fail) }, errInjected.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
				s.key, s.host("w1").key = key, key
				c.prepare(s, s.host("w1"))
				s.replace()
				if c.reason == "" {
					s.wantReplacement()
					return
				}
				s.wantChanges() // the lost manager keeps its vote too
				wantText(t, s.host("m1").pilot.Status().Findings, c.reason)
			})
		})
	}
}

func TestReplacedHostIsNotInvited(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*fakeSwarm)
		finding string
	}{
		"another node has its address": {func(s *fakeSwarm) { s.edit("m3", func(h *fakeHost) { h.id = "id-other" }) }, "If it comes back"},
		"its mode is advise": {
			func(s *fakeSwarm) { s.edit("m3", func(h *fakeHost) { h.config.Autopilot.Mode = "advise" }) }, "without an agent that acts",
		},
	} {
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
				s.replace()
				c.prepare(s)
				s.revive("m3")
				s.wait(time.Minute)
				s.wantReplacement()
				wantText(t, s.host("m1").pilot.Status().Findings, c.finding)
			})
		})
	}
}

func TestStatusFollowsRoleAndConfiguration(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.replace()
		m1 := s.host("m1").pilot
		if status := s.host("m3").pilot.Status(); status != nil {
			t.Errorf("a host without a vote has the status %+v", status)
		}
		if !m1.Serving() {
			t.Error("m1 is not serving")
		}
		s.on("list nodes", fail)
		s.wait(time.Minute)
		if events := m1.Status().Journal.Events; m1.Serving() || len(events) != 4 {
			t.Errorf("without answers: serving %v, events %v; want the old events", m1.Serving(), events)
		}
		s.edit("m1", func(h *fakeHost) { h.config.Autopilot.Managers = 0 })
		s.wait(time.Minute)
		if m1.Status() != nil || len(m1.Reaches()) > 0 {
			t.Errorf("turned off: status %+v, reaches %v", m1.Status(), m1.Reaches())
		}
	})
}

func TestLeaderWaitsForTheLease(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		backup := lease.Options{Owner: "id-m2", Host: "m2", Purpose: "a backup"}
		require.NoError(t, lease.With(t.Context(), s.store("m2"), backup, func(context.Context, *lease.Lease) error {
			s.replace()
			s.wantChanges()
			wantText(t, s.host("m1").pilot.Status().Next, "held by m2 for a backup")
			return nil
		}))
		s.wait(2 * time.Second)
		s.wantReplacement()
	})
}

func TestLeaseOfAKilledAgentOnTheSameHostIsTakenAtOnce(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		_, err := lease.Acquire(t.Context(), s.store("m1"), lease.Options{Owner: "id-m1", Purpose: leasePurpose, TTL: time.Hour})
		require.NoError(t, err)
		s.replace()
		s.wantReplacement()
	})
}

func TestLeaderThatLosesTheLeaseStops(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.once("write "+JournalName, func() error {
			_, err := lease.Acquire(t.Context(), s.store("m2"), lease.Options{
				Owner: "id-m2", Purpose: "a recovery", TTL: time.Hour, Gone: func(lease.Holder) bool { return true },
			})
			return err
		})
		s.replace()
		s.wantChanges()
		s.wantJournal("demote m3 begun") // only the holder of the lease may end the step
		if holder := s.holder(); holder.Owner != "id-m2" {
			t.Errorf("the lease is %s", holder)
		}
	})
}

func TestLateObjectionPreventsTheStep(t *testing.T) {
	for name, c := range map[string]struct {
		call   string
		object func(*fakeSwarm) error
	}{
		"a pause after the decision": {"write " + JournalName, func(s *fakeSwarm) error { return s.setPause() }},
		"a reload while it acquires the lease": {"write " + lease.Name, func(s *fakeSwarm) error {
			s.edit("m1", func(h *fakeHost) { h.config.Autopilot.Mode = "advise" })
			return nil
		}},
		"an election while it acquires the lease": {"write " + lease.Name, func(s *fakeSwarm) error {
			s.edit("m2", func(h *fakeHost) { s.leader, h.config.Autopilot.Mode = h, "advise" })
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
				s.once(c.call, func() error { return c.object(s) })
				s.replace()
				s.wantChanges()
				s.wantJournal()
			})
		})
	}
}

// The leader dies at each write of the journal in turn: before a step begins, or after its
// effect. The next leader takes over the lease and finishes the replacement.
func TestNextLeaderResumesAnInterruptedReplacement(t *testing.T) {
	steps := []string{"demote m5", "promote w1", "confirm w1", "remove m5"}
	for write := range 2 * len(steps) {
		name := steps[write/2] + []string{" begins", " ends"}[write%2]
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 m4 m5 w1", func(_ *testing.T, s *fakeSwarm) {
				for _, h := range s.hosts {
					h.config.Autopilot.Managers = 5
				}
				writes := 0
				s.on("write "+JournalName, func() error {
					writes++
					if writes == write+1 {
						s.kill("m1")
					}
					return nil
				})
				s.start()
				s.kill("m5")
				s.wait(replaceAfter + 20*time.Second)
				s.edit("m1", func(h *fakeHost) { h.down, h.config.Autopilot.Mode = false, "advise" })
				s.wait(time.Minute)

				var want []string
				for i, step := range steps {
					if write == 2*i+1 {
						want = append(want, step+" interrupted")
					}
					if write != 2*i+1 || step == "confirm w1" { // only the journal shows a confirmation
						want = append(want, step+" done")
					}
				}
				s.wantJournal(want...)
				s.wantVoters("m1", "m2", "m3", "m4", "w1")
			})
		})
	}
}

func TestUpdateJournal(t *testing.T) {
	swarmTest(t, "m1 m2 m3", func(t *testing.T, s *fakeSwarm) {
		count := func(j *membership.Journal) error { j.Failed++; return nil }
		s.once("write "+JournalName, func() error { return s.setPause() })
		require.NoError(t, UpdateJournal(t.Context(), s.store("m1"), count))
		if j := s.journal(); j.Pause == nil || j.Failed != 1 {
			t.Errorf("journal %+v, want both concurrent changes once", j)
		}

		err := UpdateJournal(t.Context(), s.store("m1"), func(j *membership.Journal) error { j.Failed++; return errInjected })
		if !errors.Is(err, errInjected) || s.journal().Failed != 1 {
			t.Errorf("a failed change: %v, journal %+v", err, s.journal())
		}

		s.on("write "+JournalName, func() error { return lease.ErrConflict })
		if err := UpdateJournal(t.Context(), s.store("m1"), count); !errors.Is(err, lease.ErrConflict) {
			t.Errorf("endless conflicts: %v", err)
		}
	})
}
