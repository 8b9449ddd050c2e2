package autopilot

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// deployDatabase replaces all services by db, which has a volume on a host. Its task runs there
// or is pending.
func (s *fakeSwarm) deployDatabase(host string, running bool, constraints ...string) {
	s.edit(host, func(h *fakeHost) {
		tasks := []workload.Task{{ServiceID: "db", NodeID: h.id, State: "running", Desired: "running"}}
		if !running {
			tasks[0].Desired = "shutdown"
			tasks = append(tasks, workload.Task{ServiceID: "db", State: "pending", Desired: "running"})
		}
		s.services = workload.Swarm{Tasks: tasks, Services: []workload.Service{{
			ID: "db", Name: "db", Constraints: constraints, Mounts: []workload.Mount{{Type: workload.Volume, Source: "rows"}},
		}}}
	})
}

func (s *fakeSwarm) wantFinding(part string) {
	s.t.Helper()
	wantText(s.t, s.leader.pilot.Status().Findings, part)
}

func TestRetiredManagerKeepsItsLabelAndIsASpare(t *testing.T) {
	swarmTest(t, "m1 m2 m3 m4", func(_ *testing.T, s *fakeSwarm) {
		s.host("m2").spec.Labels = map[string]string{"role": "db"}
		s.deployDatabase("m2", true, "node.labels.role==db")
		s.start()
		s.wait(replacementTime)
		s.wantLabels("m2", "role=db", "swarmdr.autopilot=retire", "swarmdr.spare=true")

		s.kill("m3")
		s.wait(replacementTime)
		s.wantVoters("m1", "m2", "m4")
		s.wantLabels("m2", "role=db", "swarmdr.autopilot=confirm")
	})
}

func TestLabelThatIsSetAfterTheDecisionStays(t *testing.T) {
	swarmTest(t, "m1 m2 m3 m4", func(_ *testing.T, s *fakeSwarm) {
		s.once("update m2", func() error {
			s.edit("m2", func(h *fakeHost) { h.spec.Labels = map[string]string{"role": "db"} })
			return nil
		})
		s.start()
		s.wait(replacementTime)
		s.wantLabels("m2", "role=db", "swarmdr.autopilot=retire")
	})
}

func TestLastActiveNodeIsNotDrained(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		for _, name := range s.voters() {
			s.host(name).spec.Availability = swarm.NodeAvailabilityDrain
		}
		s.deployDatabase("w1", true)
		s.replace()
		s.wantReplacement()
		wantText(t, s.host("w1").spec.Availability, "active")
		s.wantLabels("w1", "swarmdr.autopilot=confirm", "swarmdr.undrained=true")
		s.wantFinding("do not drain it like the others: service db")

		s.wait(time.Hour)
		for _, f := range s.leader.pilot.Status().Findings {
			if f.Code == quorum.CodeAutopilot {
				t.Errorf("after an hour: %s", f.Text)
			}
		}
	})
}

func TestReturningHostGetsTheLabelsThatItsNodeHadLast(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.host("m3").spec.Labels = map[string]string{"role": "db", "rack": "1"}
		s.deployDatabase("m3", false, "node.id==id-m3")
		s.replace()
		s.wantJournal("demote m3 done", "promote w1 done", "confirm w1 done")
		s.wantFinding("Replace the node.id constraint")

		s.edit("m3", func(h *fakeHost) { h.spec.Labels = map[string]string{"role": "db", "disk": "ssd"} })
		s.deployDatabase("m3", false, "node.labels.role==db")
		s.wait(time.Minute)
		s.revive("m3")
		s.wait(time.Minute)
		s.wantLabels("m3", "disk=ssd", "role=db", "swarmdr.autopilot=adopt", "swarmdr.spare=true")
	})
}

func TestReinstalledHostGetsNoLabelThatStartsAnEmptyVolume(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.host("m3").spec.Labels = map[string]string{"role": "db", "disk": "ssd"}
		s.deployDatabase("m3", false, "node.labels.role==db")
		reinstalled := s.addReinstalled("m3")
		s.replace()
		if labels := reinstalled.spec.Labels; len(labels) > 0 {
			t.Errorf("the new node has the labels %v", labels)
		}
		s.wantFinding("add the labels disk=ssd, role=db to node id-new")

		s.edit("m3", func(*fakeHost) { reinstalled.spec.Labels = map[string]string{"role": "db"} })
		s.wait(time.Minute)
		wantText(t, reinstalled.spec.Labels, "disk:ssd role:db")
	})
}

func TestNoLabelIsCopiedWithoutTheLease(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
		s.host("m3").spec.Labels = map[string]string{"disk": "ssd"}
		reinstalled := s.addReinstalled("m3")
		writes := 0
		s.on("write "+JournalName, func() (err error) {
			writes++
			if writes == 7 { // the fourth step begins
				_, err = lease.Acquire(context.Background(), s.store("m2"), lease.Options{
					Owner: "id-m2", Purpose: "a recovery", TTL: time.Hour, Gone: func(lease.Holder) bool { return true },
				})
			}
			return err
		})
		s.replace()
		s.wantJournal("demote m3 done", "promote w1 done", "confirm w1 done", "remove m3 begun")
		if labels := reinstalled.spec.Labels; len(labels) > 0 {
			t.Errorf("the new node has the labels %v", labels)
		}
	})
}

func TestServicesAreReadSeldom(t *testing.T) {
	for took, want := range map[time.Duration]int32{0: 20, 10 * time.Second: 3} {
		swarmTest(t, "m1 m2 m3 w1", func(t *testing.T, s *fakeSwarm) {
			var reads atomic.Int32
			s.on("read services on m1", func() error {
				reads.Add(1)
				time.Sleep(took)
				return nil
			})
			s.deployDatabase("w1", true, "node.role==worker")
			s.start()
			s.wait(10 * time.Minute)
			if reads.Load() > 0 {
				t.Errorf("%d readings with no step in view", reads.Load())
			}
			s.kill("m3")
			s.wait(10 * time.Minute)
			s.wantChanges()
			if got := reads.Load(); got == 0 || got > want {
				t.Errorf("%d readings of %v in ten minutes, want 1 to %d", got, took, want)
			}
		})
	}
}

func TestStepDoesNotRestOnAnEarlierReading(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.once("write "+lease.Name, func() error {
			s.deployDatabase("w1", true, "node.role==worker")
			return nil
		})
		s.replace()
		s.wantChanges()
		s.wantFinding("if the spare w1 is promoted, service db")
	})
}

func TestNoStepWhileTheServicesCannotBeRead(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.on("read services on m1", fail)
		s.replace()
		s.wantChanges()
		s.wantFinding(errInjected.Error())

		s.on("read services on m1", nil)
		s.wait(time.Minute)
		s.wantReplacement()
	})
}

func TestReadingThatTimesOutIsRepeatedSoon(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.once("read services on m1", func() error {
			time.Sleep(20 * time.Second) // as long as dockerd waits for a leader
			return errInjected
		})
		s.replace()
		s.wait(time.Minute)
		s.wantReplacement()
	})
}

func TestJournalOfTheFirstReleaseIsContinued(t *testing.T) {
	swarmTest(t, "m1 m2 m3 w1", func(_ *testing.T, s *fakeSwarm) {
		s.host("w1").spec.Labels = nil
		s.deployDatabase("w1", false, "node.labels.role==db")
		s.services.Tasks[0].NodeID = "id-old"
		s.putConfig(JournalName, map[string]string{journalLabel: `{
			"replaced":[{"node_id":"id-old","hostname":"w1","ip":"192.0.2.4","availability":"active","labels":{"role":"db"},
				"at":"1999-12-31T23:00:00Z","witnesses":["id-m1","id-m2"]}],
			"events":[{"kind":"rejoin","node_id":"id-old","text":"have w1, which is back, leave and join as a worker",
				"at":"1999-12-31T23:59:00Z","by":"m1","outcome":"done"}],"done":{"rejoin":1}}`})
		s.start()
		s.wantJournal("rejoin old done", "adopt w1 done")
		s.wantLabels("w1", "role=db", "swarmdr.autopilot=adopt", "swarmdr.spare=true")
	})
}
