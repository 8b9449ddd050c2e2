package web_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// evil is what a hostile node, store or log may send.
const evil = `"><script>window.owned=1</script><img src=x onerror="window.owned=1">{{.}}`

// states returns the reports that the page must render correctly, by name.
func states() map[string]*health.Report {
	return map[string]*health.Report{
		"seven": seven(), "three": three(), "one": one(), "lost": lost(), "leaderless": leaderless(), "log": fromLog(),
		"pinned": pinned(), "stale": stale(), "bare": {At: time.Now(), Quorum: health.Quorum{Status: "unknown", Sentence: "no manager is known"}},
		"silent": unreachable(), "held": held(), "crowd": crowd(), "hostile": hostile(), "piloted": piloted(), "nothing": nil,
		"slow": slow(), "degraded": degraded(),
	}
}

func local(i int) *health.Local {
	now := time.Now()
	return &health.Local{
		At: now, Version: "1.4.0", NodeID: id(i), Hostname: host(i), ClusterID: "c1", Engine: "28.5.2", State: "active", Autolock: true, KeyOpens: true,
		Key: quorum.KeyOpens, Term: 12, Index: 48213, Commit: 48213, LogBytes: 3 << 20, Condition: quorum.Condition{DiskFree: 71e9, DiskSize: 200e9},
		Fsync: 4200 * time.Microsecond, FsyncMin: 900 * time.Microsecond, CertificateNotAfter: now.Add(61 * 24 * time.Hour), RootNotAfter: now.Add(19 * 365 * 24 * time.Hour),
	}
}

func id(i int) string   { return fmt.Sprintf("n%d4kq0xw9vtn2m7rj", i) }
func host(i int) string { return fmt.Sprintf("manager-%d", i) }

// swarm has n healthy managers, spread over zones.
func swarm(n, zones int) *health.Report {
	now := time.Now()
	r := &health.Report{
		At: now.Add(-12 * time.Second), Version: "1.4.0", Local: *local(1), SnapshotsAt: now.Add(-40 * time.Second),
		Quorum: health.Quorum{
			Status: "ok", Source: "api", Voters: n, Reachable: n, Majority: n/2 + 1, MayFail: n - n/2 - 1, HasQuorum: true, SafeToStop: n > 2,
			StopImpact: &workload.Impact{},
			Sentence:   fmt.Sprintf("you can lose %d more managers (%d managers, %d reachable, %d needed)", n-n/2-1, n, n, n/2+1),
			At:         now.Add(-12 * time.Second), Workers: 24, Rates: quorum.Rates{Span: time.Hour, Entries: 9100, Bytes: 5e6},
		},
		Drill: &health.Drill{At: now.Add(-70 * time.Hour), Snapshot: "manager-2-20261122T000000Z-cold", Took: 94 * time.Second, OK: true},
	}
	for i := 1; i <= n; i++ {
		m := health.Member{
			NodeID: id(i), Hostname: host(i), Addr: fmt.Sprintf("10.0.%d.11:2377", i), Reach: "reachable", Leader: i == 2, Self: i == 1,
			Local: local(i), Engine: "28.5.2", Availability: "drain",
		}
		if zones > 0 {
			m.Zone = string(rune('a' + (i-1)%zones))
		}
		r.Quorum.Managers = append(r.Quorum.Managers, m)
	}
	for z := range zones {
		r.Quorum.Zones = append(r.Quorum.Zones, quorum.Zone{Name: string(rune('a' + z)), Left: n - n/zones, LeftNow: n - n/zones, Holds: true, HoldsNow: true})
	}
	r.Schedules, r.Snapshots, r.Changes = schedules(now), snapshots(now, n), changes(now, 12)
	return r
}

func schedules(now time.Time) []health.Schedule {
	day := 24 * time.Hour
	return []health.Schedule{
		{
			Name: "hot", Cron: "*/15 * * * *", Zone: "Europe/Berlin", Command: "backup --mode hot", Every: 15 * time.Minute, Next: now.Add(6 * time.Minute), Successes: 412,
			Last: &health.Run{Begin: now.Add(-9 * time.Minute), Took: 3100 * time.Millisecond}, LastSuccess: now.Add(-9 * time.Minute),
		},
		{
			Name: "nightly", Cron: "0 3 * * *", Zone: "Europe/Berlin", Command: "backup --all --mode cold", Every: day, Next: now.Add(4 * time.Hour), Running: true, Successes: 30,
			Last: &health.Run{Begin: now.Add(-20 * time.Hour), Took: 4 * time.Second, Skipped: "manager-3 had the slot"}, LastSuccess: now.Add(-44 * time.Hour),
		},
		{
			Name: "verify", Cron: "30 5 * * *", Zone: "UTC", Command: "snapshot verify --all", Every: day, Next: now.Add(7 * time.Hour), Failures: 2, Missed: 1, Successes: 9, Failed: 3,
			Last:        &health.Run{Begin: now.Add(-17 * time.Hour), Took: 12 * time.Second, Exit: 1, Error: "read s3://backups/swarm: connection refused"},
			LastSuccess: now.Add(-65 * time.Hour),
		},
		{Name: "drill", Cron: "0 6 * * 0", Zone: "UTC", Command: "drill", Every: 7 * day, Next: now.Add(3 * day)},
	}
}

func snapshots(now time.Time, n int) []health.Snapshot {
	var all []health.Snapshot
	for i := 1; i <= n; i++ {
		s := health.Snapshot{
			Name: fmt.Sprintf("%s-%s-cold", host(i), now.Format("20060102T150405Z")), Hostname: host(i), NodeID: id(i), At: now.Add(-time.Duration(i) * 3 * time.Hour),
			Mode: "cold", Index: 48000 - uint64(i), Bytes: 14_200_000, Proof: "proven", DownMS: 2140,
		}
		all = append(all, s)
	}
	return all
}

func changes(now time.Time, n int) []health.Change {
	var all []health.Change
	for i := range n {
		all = append(all, health.Change{Index: 48213 - uint64(i), At: now.Add(-time.Duration(i) * 71 * time.Second), Text: fmt.Sprintf("service web-%d updated: image registry.example.com/shop/web:1.%d", i, i)})
	}
	return all
}

// found adds findings, and sets the status from the worst finding.
func found(r *health.Report, all ...quorum.Finding) {
	for _, f := range all {
		r.Quorum.Status = max(f.Status, statusOf(r)).String()
		r.Quorum.Findings = append(r.Quorum.Findings, f)
	}
}

func statusOf(r *health.Report) quorum.Status {
	var s quorum.Status
	if err := s.UnmarshalText([]byte(r.Quorum.Status)); err != nil {
		panic(err)
	}
	return s
}

func three() *health.Report {
	r := swarm(3, 3)
	r.Quorum.Sentence = "you can lose 1 more manager (3 managers, 3 reachable, 2 needed)"
	return r
}

// slow has the same finding on each manager.
func slow() *health.Report {
	r := three()
	for i, m := range r.Quorum.Managers {
		m.Local.Fsync = time.Duration(33+i) * time.Millisecond
		text := fmt.Sprintf("%s's disk is slow: fsync takes %d ms or more", m.Hostname, 33+i)
		found(r, quorum.Finding{Code: quorum.CodeFsync, Status: quorum.StatusWarning, Subject: m.Hostname, Text: text, Runbook: "disk-full"})
	}
	return r
}

// degraded has lost one of three managers.
func degraded() *health.Report {
	r := swarm(3, 0)
	q := &r.Quorum
	q.Reachable, q.MayFail, q.SafeToStop, q.Why = 2, 0, false, "1 of 3 would be left, 2 needed"
	q.Sentence = "you cannot lose another manager (3 managers, 2 reachable, 2 needed)"
	q.Managers[2].Reach, q.Managers[2].Local, q.Managers[2].AgentError = "unreachable", nil, "dial 10.0.3.11:2378: i/o timeout"
	found(
		r,
		quorum.Finding{Code: quorum.CodeNoMargin, Status: quorum.StatusWarning, Text: q.Sentence, Runbook: "manager-broken"},
		quorum.Finding{Code: quorum.CodeUnreachable, Status: quorum.StatusWarning, Text: "1 manager unreachable", Runbook: "manager-broken"},
	)
	return r
}

// seven has one manager down, one whose disk is full, and one that is behind.
func seven() *health.Report {
	r := swarm(7, 3)
	q := &r.Quorum
	q.Reachable, q.MayFail, q.SafeToStop, q.Why = 6, 2, false, "manager-4 is being stopped by manager-2"
	q.Sentence = "you can lose 2 more managers (7 managers, 6 reachable, 4 needed)"
	q.Managers[5].Reach, q.Managers[5].Local, q.Managers[5].AgentError = "unreachable", nil, "dial 10.0.6.11:2378: i/o timeout"
	q.Managers[3].Local.DiskFree = 1.2e9
	q.Managers[4].Local.Index -= 4800
	q.Managers[2].Skew = -7 * time.Second
	q.Zones[0].HoldsNow = false
	r.Snapshots[2].Mode, r.Snapshots[2].DownMS, r.Snapshots[2].Proof = "hot", 0, "bad"
	r.Lease = &health.Lease{Owner: "manager-2", Purpose: "backup --all", Expires: time.Now().Add(25 * time.Second)}
	r.Spool = &health.Spool{Snapshots: 2, Bytes: 28_400_000}
	found(
		r,
		quorum.Finding{Code: quorum.CodeUnreachable, Status: quorum.StatusWarning, Text: "1 manager unreachable", Runbook: "manager-broken"},
		quorum.Finding{Code: quorum.CodeDisk, Status: quorum.StatusCritical, Subject: host(4), Text: "manager-4 has 1.2 GB of disk left", Runbook: "disk-full"},
		quorum.Finding{Code: quorum.CodeLag, Status: quorum.StatusWarning, Subject: host(5), Text: "the log of manager-5 is 4800 entries behind", Runbook: "manager-broken"},
		quorum.Finding{Code: quorum.CodeClock, Status: quorum.StatusWarning, Subject: host(3), Text: "the clock of manager-3 is 7 s behind", Runbook: "certificates-expired"},
		quorum.Finding{Code: quorum.CodeZoneless, Status: quorum.StatusOK, Text: "manager-9 has no zone label"},
	)
	return r
}

func one() *health.Report {
	r := swarm(1, 0)
	r.Quorum.Managers[0].Leader = true
	r.Quorum.Sentence, r.Quorum.Why = "you cannot lose another manager (1 manager, 1 reachable, 1 needed)", "it is the only manager"
	r.Snapshots, r.Drill, r.Schedules, r.Changes = nil, nil, nil, nil
	found(r, quorum.Finding{Code: quorum.CodeSingle, Status: quorum.StatusWarning, Text: "the swarm has a single manager, so it has no redundancy"})
	return r
}

func lost() *health.Report {
	r := swarm(3, 0)
	q := &r.Quorum
	q.Source, q.Reachable, q.MayFail, q.HasQuorum, q.SafeToStop, q.Why = "log", 1, 0, false, false, "the quorum is lost"
	q.Sentence = "this manager cannot reach a quorum (3 managers, 1 reachable, 2 needed)"
	for i := range q.Managers {
		q.Managers[i].Leader = false
		if i > 0 {
			q.Managers[i].Reach, q.Managers[i].Local, q.Managers[i].AgentError = "unreachable", nil, "dial: connection refused"
		}
	}
	found(r, quorum.Finding{Code: quorum.CodeLost, Status: quorum.StatusCritical, Text: q.Sentence, Runbook: "quorum-lost"})
	return r
}

func leaderless() *health.Report {
	r := swarm(5, 0)
	for i := range r.Quorum.Managers {
		r.Quorum.Managers[i].Leader = false
	}
	r.Quorum.Sentence, r.Quorum.SafeToStop = "there is no leader (5 managers, 5 reachable, 3 needed)", false
	found(r, quorum.Finding{Code: quorum.CodeNoLeader, Status: quorum.StatusCritical, Text: r.Quorum.Sentence, Runbook: "quorum-lost"})
	return r
}

// fromLog is a report in which some managers could not be checked.
func fromLog() *health.Report {
	r := swarm(4, 2)
	q := &r.Quorum
	q.Source, q.Status, q.Reachable, q.Unchecked, q.MayFail, q.HasQuorum, q.SafeToStop = "log", "unknown", 1, 3, 0, false, false
	q.Sentence = "whether there is a quorum depends on 3 managers that could not be checked (4 managers, 1 reachable, 3 needed)"
	for i := range q.Managers {
		q.Managers[i].Leader = false
		if i > 0 {
			q.Managers[i].Reach, q.Managers[i].Local = "unknown", nil
		}
	}
	good := *r.Drill
	good.At, good.Recovery = good.At.AddDate(0, 0, -7), 41*time.Second
	r.Drill.OK, r.Drill.Error, r.Drill.LastGood = false, "start the engine: exit status 1", &good
	return r
}

func stale() *health.Report {
	r := three()
	r.At = time.Now().Add(-14 * time.Minute)
	r.Quorum.At = r.At
	return r
}

// unreachable has an agent that can reach neither the Docker API nor the store.
func unreachable() *health.Report {
	r := swarm(2, 0)
	r.Local.State, r.Local.StateError, r.Local.Errors = "", "Get http://docker/info: context deadline exceeded", []string{"try the disk: input/output error", "a", "b", "c"}
	r.Quorum.Managers[0].Local = nil
	r.Quorum.Managers[1].Local.State, r.Quorum.Managers[1].Local.KeyOpens, r.Quorum.Managers[1].Local.KeyError = "locked", false, "run the key command: exit status 2"
	r.Snapshots, r.SnapshotsError, r.SnapshotsAt, r.Drill = nil, "list s3://backups: 403 Forbidden", time.Time{}, nil
	r.Quorum.Sentence = "you cannot lose another manager (2 managers, 2 reachable, 2 needed)"
	found(r, quorum.Finding{Code: quorum.CodeLocked, Status: quorum.StatusWarning, Subject: host(2), Text: "manager-2 is locked", Runbook: "locked-after-reboot"})
	return r
}

// held has a recovery that keeps dockerd stopped on this manager and, according to its agent, on
// manager-3.
func held() *health.Report {
	r := lost()
	q := &r.Quorum
	hold := &quorum.Hold{Token: "7c1e9a02", From: id(2), Since: time.Now().Add(-20 * time.Minute)}
	q.Reachable = 0
	q.Sentence = "the quorum is lost (3 managers, 0 reachable, 2 needed)"
	q.Findings[0].Text = q.Sentence
	for i := range q.Managers {
		q.Managers[i].Reach = "unreachable"
	}
	r.Local.Held, r.Local.State, r.Local.StateError = hold, "", "dial unix /var/run/docker.sock: connect: no such file or directory"
	q.Managers[0].Local = &r.Local
	q.Managers[2].AgentError, q.Managers[2].Local = "", local(3)
	q.Managers[2].Local.Held, q.Managers[2].Local.State = hold, ""
	for i := range 3 {
		if q.Managers[i].Local != nil {
			text := "dockerd of " + host(i+1) + " is kept stopped for a recovery on manager-2: `swarmdr recover unfence` on " + host(i+1) + " starts it"
			found(r, quorum.Finding{Code: quorum.CodeHeld, Status: quorum.StatusWarning, Subject: host(i + 1), Text: text, Runbook: "quorum-lost"})
		}
	}
	return r
}

// crowd has far more of everything than a page should show.
func crowd() *health.Report {
	r := swarm(60, 26)
	r.Changes = changes(time.Now(), 5000)
	for i := range 500 {
		r.Schedules = append(r.Schedules, health.Schedule{Name: fmt.Sprint("s", i)})
		r.Snapshots = append(r.Snapshots, health.Snapshot{Name: fmt.Sprint("x", i)})
		found(r, quorum.Finding{Code: quorum.CodeTasks, Status: quorum.StatusWarning, Text: strings.Repeat("very ", 5000)})
	}
	return r
}

// hostile has malicious content in each text.
func hostile() *health.Report {
	r := swarm(3, 3)
	long := strings.Repeat("W", 300) + "\u202e\n" + evil
	r.Local.Hostname, r.Version, r.SnapshotsError = evil, evil, evil
	q := &r.Quorum
	q.Sentence, q.Why, q.SafeToStop = evil, evil, false
	for i := range q.Managers {
		m := &q.Managers[i]
		m.Hostname, m.Addr, m.Zone, m.AgentError, m.UnexpectedNode, m.Engine, m.Availability = fmt.Sprint(i)+evil, evil, fmt.Sprint(i)+evil, long, evil, evil, evil
		m.Local.State, m.Local.KeyOpens, m.Local.KeyError, m.Local.Errors = evil, false, evil, []string{evil}
	}
	q.Managers[1].Reach, q.Zones[0].Name, q.Managers[1].Hostname = evil, evil, long
	found(r, quorum.Finding{Code: evil, Status: quorum.StatusWarning, Subject: evil, Text: long, Runbook: `../../x" onclick="window.owned=1`})
	r.Lease = &health.Lease{Owner: evil, Purpose: evil}
	r.Local.Held = &quorum.Hold{Token: long, From: evil, Since: time.Now()}
	r.Schedules = []health.Schedule{{Name: evil, Cron: evil, Zone: evil, Command: long, Last: &health.Run{Error: evil}}, {Last: &health.Run{Skipped: evil}}}
	r.Snapshots = []health.Snapshot{{Name: evil, Hostname: evil, Mode: evil, Proof: evil, At: time.Now()}}
	r.Drill = &health.Drill{Snapshot: evil, Error: evil}
	r.Changes = []health.Change{{Text: long}, {Text: evil}}
	return r
}

// piloted ships its log, and its autopilot is replacing a manager.
func piloted() *health.Report {
	r := three()
	r.Local.Shipping = &health.Shipping{Every: time.Second, Stores: []health.ShippingStore{
		{URL: "s3://swarm-backups/prod", Active: true, Index: 48211, Unshipped: 700 * time.Millisecond},
	}}
	r.Autopilot = &membership.Status{
		Policy: membership.Policy{Act: true, Managers: 3}, Next: "promote worker-2, as there are 2 of 3 managers",
		Members: []membership.Member{{Role: membership.RoleSpare}, {Role: membership.RoleSpare, Eligible: true}},
		Journal: membership.Journal{Events: []membership.Event{
			{Step: membership.Step{Text: "demote manager-3, which is away"}, At: r.At.Add(-time.Minute), By: host(1), Outcome: membership.Done},
			{Step: membership.Step{Text: "promote worker-1"}, At: r.At, By: host(1), Outcome: membership.Failed, Error: "<script>alert(1)</script>"},
		}},
	}
	return r
}

// pinned has a service that a stop of this manager would leave without a node.
func pinned() *health.Report {
	r := three()
	r.Quorum.StopImpact = &workload.Impact{Stranded: []workload.Affected{{Service: "db"}, {Service: "panel"}}}
	return r
}
