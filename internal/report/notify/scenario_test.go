package notify_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
)

// TestScenarios runs the files in testdata. Each line of a case is a report:
//
//	TIME quorum=STATUS fail=NAME:RUNS missed=NAME:SLOTS runs=NAME disk=HOST bad=NAME stale=HOURS churn=ELECTIONS
//	  warning=CODE blocked=CODE many=COUNT retried=NAME:RUNS fresh=NAME listed=no replaced=CLUSTER successor=HOST agents=a,b*,c!
//	restart
//	on KIND,…
//
// TIME is since the beginning. agents lists the managers: the star marks the one
// that reports, ? one that sees a lost quorum too, and ! one that does not answer. The default is m1* alone. The
// expected output has the messages.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T, input string) (answer string) {
		synctest.Test(t, func(t *testing.T) { answer = play(t, input) })
		return answer
	})
}

func play(t *testing.T, input string) string {
	var saved notify.State
	to, notified := &recorder{}, ""
	o := notify.Options{
		Targets: []notify.Target{target(t, "ntfy://127.0.0.1/x")}, Deliver: to.deliver,
		Save: func(s notify.State) error { return copyState(&saved, s) },
	}
	n, stop := start(t, o)
	for line := range strings.Lines(input) {
		fields := strings.Fields(line)
		switch fields[0] {
		case "on", "restart":
			stop()
			if fields[0] == "on" {
				o.On = append(o.On, notify.Kind(fields[1]))
			}
			o.State = saved
			n, stop = start(t, o)
			continue
		}
		n.Update(report(t, fields))
		synctest.Wait()
		for _, title := range to.messages() {
			notified += fields[0] + "  " + title + "\n"
		}
	}
	stop()
	if notified == "" {
		return "nothing"
	}
	return notified
}

// copyState simulates saving and loading a state file.
func copyState(to *notify.State, from notify.State) error {
	data, err := json.Marshal(from)
	if err != nil {
		return err
	}
	*to = notify.State{}
	return json.Unmarshal(data, to)
}

func at(t *testing.T, text string) time.Time {
	t.Helper()
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatal(err)
	}
	return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC).Add(d)
}

func report(t *testing.T, fields []string) *health.Report {
	t.Helper()
	now := at(t, fields[0])
	r := &health.Report{At: now, SnapshotsAt: now, Local: health.Local{At: now, Hostname: "m1", ClusterID: "abcdefghijk"}}
	r.Snapshots = []health.Snapshot{{Hostname: "m1"}}
	r.Quorum.Status, r.Quorum.Sentence = "ok", "you can lose 1 more manager"
	for _, field := range fields[1:] {
		word, value, _ := strings.Cut(field, "=")
		add(t, r, word, value)
	}
	return r
}

func add(t *testing.T, r *health.Report, word, value string) {
	t.Helper()
	name, number, _ := strings.Cut(value, ":")
	n, _ := strconv.Atoi(number)
	switch word {
	case "quorum":
		r.Quorum.Status, r.Quorum.Sentence = value, "the sentence of "+value
		if value != "critical" {
			break
		}
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: quorum.CodeLost, Status: quorum.StatusCritical, Text: "not told twice"})
	case "warning":
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: value, Status: quorum.StatusWarning, Text: value})
	case "blocked":
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: value, Status: quorum.StatusWarning, Text: "the mount /" + value + " does not answer", MountBlocked: true})
	case "fail":
		r.Schedules = append(r.Schedules, health.Schedule{Name: name, Command: "backup", Failures: n, Last: &health.Run{Exit: 6, Error: "store: no room"}})
	case "missed":
		r.Schedules = append(r.Schedules, health.Schedule{Name: name, Command: "backup", Missed: n})
	case "runs":
		r.Schedules = append(r.Schedules, health.Schedule{Name: name, Command: "backup"})
	case "retried":
		add(t, r, "fail", value)
		r.Schedules[len(r.Schedules)-1].Retry = r.At.Add(time.Minute)
	case "disk":
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: quorum.CodeDisk, Status: quorum.StatusCritical, Subject: name, Text: name + " has no room"})
	case "lowdisk":
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: quorum.CodeDisk, Status: quorum.StatusWarning, Subject: name, Text: name + " has little room"})
	case "replaced":
		r.Local.ReplacedCluster = value
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: quorum.CodeSwarmReplaced, Status: quorum.StatusCritical, Subject: "m1", Text: "the swarm was replaced"})
	case "successor":
		r.Replaced = &replacement.Verdict{Hostname: "m1", By: "m2", Removal: replacement.Removal{Successor: value}, Running: []string{"db"}}
	case "many":
		for i := range count(t, value) {
			add(t, r, "disk", fmt.Sprintf("w%d", i))
		}
	case "churn":
		r.Quorum.Status = "critical"
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: quorum.CodeChurn, Status: quorum.StatusCritical, Text: value + " elections within 60 minutes"})
	case "stale":
		text := "the last good backup is " + value + " hours old"
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: quorum.CodeBackup, Status: quorum.StatusCritical, Text: text})
	case "fresh":
		r.Snapshots = append(r.Snapshots, health.Snapshot{Name: value, Proof: "proven", At: r.At})
	case "listed":
		r.SnapshotsAt = time.Time{}
	case "bad":
		r.Snapshots = append(r.Snapshots, health.Snapshot{Name: name, Hostname: "m2", Proof: "bad"})
	case "agents":
		for _, id := range strings.Split(value, ",") {
			r.Quorum.Managers = append(r.Quorum.Managers, member(id))
		}
	default:
		t.Fatalf("unknown word %q", word)
	}
}

func count(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func member(id string) health.Member {
	name, self := strings.CutSuffix(id, "*")
	name, unresponsive := strings.CutSuffix(name, "!")
	name, seesOutage := strings.CutSuffix(name, "?")
	m := health.Member{NodeID: name, Hostname: name, Self: self}
	if !self && !unresponsive {
		m.Local = &health.Local{Alerts: map[string]health.Alert{}}
	}
	if seesOutage {
		m.Local.Alerts["quorum"] = health.Alert{Active: true}
	}
	return m
}
