package notify

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// agents simulates three managers. Each check sees the alerts that the others had after their previous one.
type agents struct {
	now      time.Time
	states   map[string]*State
	down     string
	messages []string
}

// pass lets time pass. edit adds the problems of a manager to its report.
func (a *agents) pass(d time.Duration, edit func(name string, r *health.Report)) {
	names := []string{"m1", "m2", "m3"}
	for end := a.now.Add(d); a.now.Before(end); a.now = a.now.Add(15 * time.Second) {
		locals := map[string]*health.Local{}
		for _, name := range slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == a.down }) {
			if a.states[name] == nil {
				a.states[name] = new(State{}.clone())
			}
			locals[name] = &health.Local{Hostname: name, Alerts: a.states[name].alerts}
		}
		for name, local := range locals {
			r := &health.Report{At: a.now, SnapshotsAt: a.now, Local: *local, Snapshots: []health.Snapshot{{}}, Data: &health.DataBackups{At: a.now}}
			r.Quorum.Status = "ok"
			r.Schedules = []health.Schedule{{Name: "verify", Command: "snapshot verify"}}
			for _, other := range names {
				r.Quorum.Managers = append(r.Quorum.Managers, health.Member{NodeID: other, Hostname: other, Self: other == name, Local: locals[other]})
			}
			edit(name, r)
			for _, e := range a.states[name].change(r, Options{}.wants) {
				a.messages = append(a.messages, e.Title)
			}
		}
	}
}

func healthy(string, *health.Report) {}

func failsOn(names ...string) func(string, *health.Report) {
	return func(name string, r *health.Report) {
		if slices.Contains(names, name) {
			r.Schedules[0].Failures = 1
		}
	}
}

func storeFails(name string, r *health.Report) {
	r.SnapshotsError = "no answer"
	r.Spool = &health.Spool{Snapshots: 1}
	r.Schedules[0].Failures = 1
	r.Data.Findings.Add(quorum.StatusWarning, quorum.CodeDataFailed, "db", "it has failed on %s", name)
}

func nodesFail(_ string, r *health.Report) {
	for service, node := range map[string]string{"a": "w1", "b": "w1", "c": "w2", "d": "w2"} {
		r.Data.Services = append(r.Data.Services, health.DataBackup{Service: service, Hostname: node, Requested: true})
		r.Data.Findings.Add(quorum.StatusWarning, quorum.CodeDataFailed, service, "access is denied")
	}
}

func isSuspect(_ string, r *health.Report) {
	r.Data.Findings.Add(quorum.StatusWarning, quorum.CodeDataSuspect, "db", "it is suspect")
}

func TestOneMessageForTheSwarm(t *testing.T) {
	for name, play := range map[string]func(*agents){
		"the slots change hands": func(a *agents) {
			a.pass(time.Hour, failsOn("m3"))
			a.pass(time.Hour, failsOn("m3", "m1"))
			a.pass(time.Hour, failsOn("m1", "m2"))
		},
		"all fail at once":         func(a *agents) { a.pass(time.Hour, failsOn("m1", "m2", "m3")) },
		"the store is unavailable": func(a *agents) { a.pass(time.Hour, storeFails) },
		"two nodes cannot write":   func(a *agents) { a.pass(time.Hour, nodesFail) },
		"the bucket is full": func(a *agents) {
			a.pass(time.Hour, func(name string, r *health.Report) {
				nodesFail(name, r)
				r.Schedules[0].Failures = 1
				r.Schedules[0].Last = &health.Run{Exit: health.ExitStore}
			})
		},
		"the first agent notices late": func(a *agents) {
			a.pass(warningDelay-time.Minute, func(name string, r *health.Report) {
				if name != "m1" {
					storeFails(name, r)
				}
			})
			a.pass(2*time.Minute, storeFails)
		},
		"a replaced worker asks all at once": func(a *agents) {
			a.pass(time.Hour, func(_ string, r *health.Report) {
				r.Local.Returned = []quorum.Finding{health.FindReturned("w1", "10.0.0.4", true)}
			})
		},
		"the sender reboots": func(a *agents) {
			a.pass(time.Hour, isSuspect)
			a.down = "m1"
			a.pass(5*time.Minute, isSuspect)
			a.down = ""
			a.pass(time.Hour, isSuspect)
		},
		"the sender is lost": func(a *agents) {
			a.pass(time.Hour, isSuspect)
			a.down = "m1"
			a.pass(time.Hour, isSuspect)
		},
	} {
		a := &agents{now: time.Now(), states: map[string]*State{}}
		play(a)
		if len(a.messages) != 1 {
			t.Errorf("%s: while the problem lasts, the messages are %q", name, a.messages)
			continue
		}
		a.pass(time.Hour, healthy)
		if len(a.messages) != 2 || !strings.Contains(a.messages[1], "resolved") {
			t.Errorf("%s: the messages are %q", name, a.messages)
		}
	}
}
