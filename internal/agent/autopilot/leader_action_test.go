package autopilot

import (
	"reflect"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// replace takes m3 down and waits until it is due to be replaced.
func (s *fakeSwarm) replace() {
	s.start()
	s.kill("m3")
	s.wait(replacementTime)
}

func (s *fakeSwarm) wantReplacement() {
	s.t.Helper()
	s.wantChanges("demote m3", "promote w1", "label w1", "label m3", "remove m3")
	s.wantVoters("m1", "m2", "w1")
}

func TestLostManagerIsReplaced(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.start()
		s.kill("m3")
		s.wait(replaceAfter - time.Second)
		s.wantChanges()
		wantList(t, "m2 reaches", s.host("m2").pilot.Reaches(), "id-m1")

		s.wait(probeInterval + 2*time.Second)
		s.wantReplacement()
		s.wantJournal("demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 done")
		s.wantLabels("w1", "swarmdr.autopilot=confirm")
		s.wantLabels("m3", "swarmdr.autopilot=remove")
		if holder := s.holder(); !holder.Free() {
			t.Errorf("the lease is %s", holder)
		}
	})
}

func TestNewLeaderReplacesTheOldOneWithoutASecondWait(t *testing.T) {
	swarmTest(t, "m3 m1 m2 w1", func(_ *testing.T, s *fakeSwarm) {
		s.replace()
		s.wantReplacement()
	})
}

func TestTimeoutDuringARequestKeepsItsReason(t *testing.T) {
	swarmTest(t, "m1 m2 m3", func(t *testing.T, s *fakeSwarm) {
		const reason = "the host has not joined"
		s.once("list nodes", func() error {
			time.Sleep(time.Minute)
			return nil
		})
		manager := fakeManager{view: fakeView{s: s, self: s.host("m1")}}
		a := action{Pilot: &Pilot{o: PilotOptions{Manager: manager}}}
		wantText(t, a.awaitNode(t.Context(), time.Second, reason, func(membership.Node) bool { return false }), reason)
	})
}

func TestReplacedManagerRejoinsAsASpare(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		m3 := s.host("m3")
		m3.spec.Labels, m3.spec.Availability = map[string]string{"disk": "ssd", "rack": "1"}, swarm.NodeAvailabilityPause
		s.replace()
		s.changes = nil
		s.once("read tokens", fail)
		s.revive("m3")
		s.wait(time.Minute)

		s.wantChanges("rejoin m3", "label m3")
		s.wantJournal("demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 done",
			"rejoin m3 failed", "rejoin m3 done", "adopt m3' done")
		s.wantLabels("m3", "disk=ssd", "rack=1", "role=spare", "swarmdr.autopilot=adopt")
		want := &membership.Invitation{
			NodeID: "id-m3", Token: workerToken, Availability: "pause", Witnesses: []string{"id-m1", "id-m2"},
			Managers: []string{"192.0.2.1:2377", "192.0.2.2:2377", "192.0.2.4:2377"},
		}
		if !reflect.DeepEqual(m3.invitation, want) {
			t.Errorf("invitation %+v, want %+v", m3.invitation, want)
		}
		if left := s.journal().Replaced; len(left) > 0 {
			t.Errorf("still replaced: %+v", left)
		}
	})
}

func TestAdoptKeepsNewerLabels(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.host("m3").spec.Labels = map[string]string{"disk": "ssd", "rack": "1"}
		s.replace()
		s.edit("m3", func(h *fakeHost) { // an operator joins it by hand
			h.id, h.down, h.listed, h.spec.Labels = "id-new", false, true, map[string]string{"rack": "2"}
		})
		s.wait(time.Minute)
		s.wantLabels("m3", "disk=ssd", "rack=2", "role=spare", "swarmdr.autopilot=adopt")
	})
}

// addReinstalled adds the node of a host that joined as a worker after it lost its disk.
func (s *fakeSwarm) addReinstalled(name string) *fakeHost {
	s.addHost("new")
	old, h := s.host(name), s.host("new")
	h.name, h.ip, h.spec.Labels = old.name, old.ip, nil
	return h
}

func TestReinstalledHostGetsTheLabelsOfItsOldNode(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.host("m3").spec.Labels = map[string]string{"disk": "ssd"}
		reinstalled := s.addReinstalled("m3")
		s.replace()
		s.wantJournal("demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 done", "adopt new done")
		wantText(t, reinstalled.spec.Labels, "disk:ssd role:spare")
	})
}

func TestReplacedHostThatIsAManagerAgainIsForgotten(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.replace()
		s.changes = nil
		s.edit("m3", func(h *fakeHost) {
			h.id, h.down, h.listed, h.voter, h.spec.Role = "id-new", false, true, true, swarm.NodeRoleManager
		})
		s.wait(time.Minute)
		s.wantChanges()
		s.wantJournal("demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 done", "forget m3 done")
	})
}

func TestFailedStepIsRecordedAndRepeated(t *testing.T) {
	for call, want := range map[string][]string{
		"update m3": {"demote m3 failed", "demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 done"},
		"update w1": {"demote m3 done", "promote w1 failed", "remove m3 done", "promote w1 done", "confirm w1 done"},
		"remove m3": {"demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 failed", "remove m3 done"},
	} {
		t.Run(call, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
				s.once(call, fail)
				s.replace()
				s.wantJournal(want...)
				s.wantVoters("m1", "m2", "w1")
				wantText(t, s.journal().Events, errInjected.Error())
			})
		})
	}
}

func TestNoSpareIsPromotedWhileTheDemotionFails(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.on("update m3", fail)
		s.replace()
		s.wait(time.Minute)
		s.wantChanges()
		s.wantJournal("demote m3 failed", "demote m3 failed", "demote m3 failed") // after 0, 10 and 50 s
	})
}

func TestManagerThatReturnsAfterTheDecisionKeepsItsVote(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.once("write "+JournalName, func() error { s.revive("m3"); return nil })
		s.replace()
		s.wantChanges()
		wantText(t, s.journal().Events[0].Error, "m3 has come back")
	})
}

func TestFailedPromotionIsEvicted(t *testing.T) {
	for name, c := range map[string]struct {
		fault   func(*fakeHost)
		outcome string
		want    []string
	}{
		"no vote": {func(h *fakeHost) { h.promoted = func() {} }, "failed", []string{"promote w1", "label w1", "remove w1"}},
		"no log":  {func(h *fakeHost) { h.logStuck = true }, "done", []string{"promote w1", "demote w1", "label w1", "remove w1"}},
	} {
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 w1 w2", func(_ *testing.T, s *fakeSwarm) {
				c.fault(s.host("w1"))
				s.start()
				s.wait(replaceAfter + 45*time.Second)
				s.wantChanges("promote w1")

				s.wait(2 * time.Minute)
				s.wantChanges(append(c.want, "promote w2", "label w2", "rejoin w1", "label w1")...)
				s.wantJournal("promote w1 "+c.outcome, "evict w1 done", "promote w2 done", "confirm w2 done", "rejoin w1 done", "adopt w1' done")
				s.wantVoters("m1", "m2", "w2")
				s.wantLabels("w1", "role=spare", "swarmdr.autopilot=adopt", "swarmdr.ineligible=true")
			})
		})
	}
}

func TestDuplicateNodeIDRemovesBothNodes(t *testing.T) {
	swarmTest(t, "m1 m2 m3 m4 w1", func(_ *testing.T, s *fakeSwarm) {
		for _, h := range s.hosts {
			h.config.Autopilot.Managers = 5
		}
		m2, w1 := s.host("m2"), s.host("w1")
		w1.promoted = func() { m2.raftAddr, m2.agentDown, w1.down = w1.raftAddr, true, true }
		s.start()
		s.wait(replacementTime)
		s.wantJournal("promote w1 failed", "separate m2 done", "evict w1 done")
		s.wantChanges("promote w1", "demote m2", "label m2", "remove m2", "label w1", "remove w1")
	})
}

func TestSpareLabelThatComesBackIsNotRemovedAgain(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.replace()
		s.edit("w1", func(h *fakeHost) { h.spec.Labels = map[string]string{"role": "spare"} })
		s.wait(time.Hour)
		s.wantReplacement()
		wantText(t, s.host("m2").pilot.Status().Findings, "someone has put the label role=spare back on the manager w1")
	})
}

func TestSurplusManagerIsRetired(t *testing.T) {
	swarmTest(t, "m1 m2 m3 m4", func(_ *testing.T, s *fakeSwarm) {
		s.host("m3").spec.Availability = swarm.NodeAvailabilityDrain
		s.start()
		s.wait(replaceAfter - 20*time.Second)
		s.wantChanges()

		s.wait(time.Minute)
		s.wantChanges("demote m3")
		s.wantJournal("retire m3 done")
		s.wantLabels("m3", "role=spare", "swarmdr.autopilot=retire")
	})
}

func TestNewManagerIsDrainedLikeTheOthers(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		for _, name := range s.voters() {
			s.host(name).spec.Availability = swarm.NodeAvailabilityDrain
		}
		s.replace()
		s.wantReplacement()
		wantText(t, s.host("w1").spec.Availability, "drain")
	})
}

func TestSpareThatJoinedThroughTheLostManagerIsRestartedFirst(t *testing.T) {
	for name, c := range map[string]struct {
		restartTime time.Duration
		hook        func() error
		want        []string
	}{
		"it restarts":   {20 * time.Second, nil, []string{"restart w1 done", "demote m3 done", "promote w1 done", "confirm w1 done"}},
		"it stays down": {time.Hour, nil, []string{"restart w1 failed", "restart w2 done", "demote m3 done", "promote w2 done", "confirm w2 done"}},
		"it refuses":    {0, fail, []string{"restart w1 failed", "restart w2 done", "demote m3 done", "promote w2 done", "confirm w2 done"}},
	} {
		t.Run(name, func(t *testing.T) {
			swarmTest(t, "m1 m2 m3 w1 w2", func(_ *testing.T, s *fakeSwarm) {
				w1, w2, m3 := s.host("w1"), s.host("w2"), s.host("m3")
				w1.joinAddr, w2.joinAddr, w1.restartTime = m3.raftAddr, m3.raftAddr, c.restartTime
				s.on("restart w1", c.hook)
				s.replace()
				s.wantJournal(append(c.want, "remove m3 done")...)
			})
		})
	}
}
