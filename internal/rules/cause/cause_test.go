package cause

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// stopped returns the evidence of a manager whose dockerd is down. others are the remaining managers.
func stopped(others ...quorum.Reach) Evidence {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	view := quorum.View{Voters: []quorum.Voter{{ID: "id", Hostname: "m1", Reach: quorum.Unreachable}}}
	for _, reach := range others {
		view.Voters = append(view.Voters, quorum.Voter{ID: "other", Reach: reach})
	}
	return Evidence{
		Now: now, State: Down, Self: "id", Verdict: quorum.Judge(view), Dir: "/var/lib/docker/swarm",
		Control: Control{Stop: []string{"stop"}, Start: []string{"start"}}, Config: Config{File: "/etc/docker/daemon.json", SnapRoot: "/snap"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour), Disk: Disk{Size: 1e10, Free: 1e9},
	}
}

func TestDiagnose(t *testing.T) {
	const up, down = quorum.Reachable, quorum.Unreachable
	const rollback = `level=panic msg="tocommit(52) is out of range [lastIndex(28)]"`
	lost := netip.MustParseAddr("10.0.0.1")
	liveRestore := []Conflict{{Option: "live-restore"}}
	disabled := Boot{Unit: "docker.service", Disabled: true}
	for _, c := range []struct {
		name   string
		others []quorum.Reach
		change func(e *Evidence)
		codes  string
		fix    string // the commands of the first fix, if they matter
	}{
		{"serving", nil, func(e *Evidence) { e.State = Serving }, "", ""},
		{"locked", []quorum.Reach{down, down}, func(e *Evidence) { e.State = Locked }, "", ""},
		{"stopped", nil, func(e *Evidence) { e.Autolock = true }, "engine-stopped", "start; swarmdr key unlock"},
		{"stopped, and an unlock would hang", []quorum.Reach{down, down}, func(e *Evidence) { e.Autolock = true }, "engine-stopped quorum-lost", "start"},
		{"stopped worker", nil, func(e *Evidence) { e.Dir, e.IsWorker = "", true }, "engine-stopped", "start"},
		{"a failed disk hides its effects", nil, func(e *Evidence) {
			e.Dir, e.LostDir, e.Disk.Error = "", e.Dir, "input/output error"
		}, "disk-failed", ""},
		{"stopped for a backup", nil, func(e *Evidence) { e.Planned = true }, "", ""},
		{"no manager", nil, func(e *Evidence) { e.Dir, e.Config.Conflicts, e.Config.Boot = "", liveRestore, disabled }, "", ""},
		{"worker that would not start again", nil, func(e *Evidence) {
			e.State, e.Dir, e.IsWorker = Serving, "", true
			e.Config.Conflicts, e.Config.Boot = liveRestore, disabled
		}, "live-restore not-enabled", ""},
		{"stopped by nftables", nil, func(e *Evidence) {
			e.Config.Conflicts = []Conflict{{Option: "firewall-backend", Allowed: `"iptables"`}}
		}, "firewall-backend", `sed -i.bak -zE 's#("firewall-backend"\s*:\s*)(true|"[^"]*")#\1"iptables"#' /etc/docker/daemon.json; start`},
		{"not enabled", nil, func(e *Evidence) { e.State, e.Config.Boot = Serving, disabled }, "not-enabled", "systemctl enable docker.service"},
		{"not enabled hides no error", nil, func(e *Evidence) { e.State, e.Config.Boot = Failed, disabled }, "engine-error not-enabled", ""},
		{"snap not enabled", nil, func(e *Evidence) {
			e.State, e.Config.Boot = Serving, Boot{IsSnap: true, Disabled: true}
		}, "not-enabled", "snap start --enable docker"},
		{"masked", nil, func(e *Evidence) {
			e.State, e.Config.Boot = Serving, Boot{Unit: "docker.service", Masked: true}
		}, "not-enabled", "systemctl unmask docker.service; systemctl enable docker.service"},
		{"stopped, and needed for the quorum", []quorum.Reach{up, down}, func(*Evidence) {}, "engine-stopped", ""},
		{"all stopped", []quorum.Reach{down, down}, func(*Evidence) {}, "engine-stopped quorum-lost", ""},
		{"failed without a quorum", []quorum.Reach{down, down}, func(e *Evidence) { e.State = Inactive }, "engine-error quorum-lost", "swarmdr recover plan"},
		{"failed, and needed for the quorum", []quorum.Reach{up, down}, func(e *Evidence) { e.State = Inactive }, "engine-error", "stop; start"},
		{"survivor", []quorum.Reach{down, down}, func(e *Evidence) { e.State = Leaderless }, "quorum-lost", ""},
		{"survivor that would not start again", []quorum.Reach{down, down}, func(e *Evidence) {
			e.State, e.Config.Conflicts = Leaderless, liveRestore
		}, "quorum-lost live-restore", ""},
		{"slow survivor", []quorum.Reach{down, down}, func(e *Evidence) { e.State = Hung }, "quorum-lost", ""},
		{"others not asked", []quorum.Reach{quorum.Unknown, down}, func(e *Evidence) { e.State = Leaderless }, "", ""},
		{"no leader", []quorum.Reach{up, up}, func(e *Evidence) {
			e.Verdict.View.LeaderKnown = true
			e.State, e.Verdict = Leaderless, quorum.Judge(e.Verdict.View)
		}, "no-leader", ""},
		{"hung", nil, func(e *Evidence) { e.State = Hung }, "engine-hung", "stop; start"},
		{"crash loop", nil, func(e *Evidence) { e.State, e.Log = Hung, []string{"panic: odd", "main.go:1", "Starting up"} }, "engine-error", ""},
		{"error of an earlier run", nil, func(e *Evidence) { e.Log = []string{"panic: odd", "API listen on /x"} }, "engine-stopped", ""},
		{"torn tail that dockerd repairs", nil, func(e *Evidence) { e.WAL.Problem = "torn" }, "engine-stopped", ""},
		{"torn tail that it refuses", nil, func(e *Evidence) {
			e.State, e.WAL.Problem, e.Error = Failed, "torn", "irreparable WAL error: wal: max entry size limit exceeded"
		}, "wal-torn", "swarmdr recover plan"},
		{"panic of the logger", nil, func(e *Evidence) {
			e.WAL.Problem, e.Log = "torn", []string{`level=panic msg="state.commit 1 is out of range [4, 4]"`, "panic: (*logrus.Entry) 0xc0"}
		}, "wal-torn", ""},
		{"second panic during that of the logger", nil, func(e *Evidence) {
			e.WAL.Problem, e.Log = "torn", []string{`level=panic msg="state.commit 1 is out of range [4, 4]"`, "panic: runtime error: invalid memory address"}
		}, "wal-torn", ""},
		{"full disk worded as a WAL error", nil, func(e *Evidence) {
			e.State, e.WAL.Problem, e.Error = Failed, "torn", "irreparable WAL error: no space left on device"
		}, "disk-full", "stop; start"},
		{"only container logs are emptied", nil, func(e *Evidence) {
			id := strings.Repeat("a", 64)
			e.Disk = Disk{Size: 1e10, Largest: []File{{"/data/db", 5e9}, {"/x;reboot/containers/" + id + "/" + id + "-json.log", 1e9}}}
		}, "disk-full", "start"},
		{"serves on a full disk", nil, func(e *Evidence) { e.State, e.Disk.Free = Serving, 0 }, "disk-full", ""},
		{"no inodes", nil, func(e *Evidence) { e.Disk.NoInodes = true }, "disk-full", ""},
		{"an error counts more than a large cache", nil, func(e *Evidence) {
			e.State, e.Error, e.Tasks.Oversized = Failed, "odd", true
		}, "engine-error tasks-db-oversized", ""},
		{"damaged cache", nil, func(e *Evidence) { e.Tasks = TasksDB{Path: "/a b", Damage: "x", Oversized: true} }, "tasks-db-damaged", "stop; rm '/a b'; start"},
		{"empty data root", nil, func(e *Evidence) { e.Dir, e.LostDir = "", e.Dir }, "data-root-empty", "stop; mount -a; start"},
		{"damaged databases", nil, func(e *Evidence) {
			e.Log = []string{"panic: invalid freelist page"}
			e.Databases = []Database{{Path: "/a b"}, {Path: "/c"}}
		}, "database-damaged", "stop; mv '/a b' '/a b.damaged'; mv /c /c.damaged; start"},
		{"a damaged database hides no other error", nil, func(e *Evidence) {
			e.Log = []string{"failed to start daemon: odd"}
			e.Databases = []Database{{Path: "/c"}}
		}, "engine-error database-damaged", ""},
		{"rolled back with a torn tail", []quorum.Reach{up, up}, func(e *Evidence) {
			e.Log = []string{rollback, "panic: (*logrus.Entry) 0xc0"}
			e.WAL.Problem = "torn"
			e.Verdict.View.Voters[2] = quorum.Voter{ID: "id3", Hostname: "m3", Addr: "[fd00::3]:2377", Reach: up}
		}, "rolled-back", "swarmdr recover plan --replace m1 --manager 'm3=ssh://root@[fd00::3]'"},
		{"rolled back, and locked after the crash", []quorum.Reach{up, up}, func(e *Evidence) {
			e.State = Locked
			e.Log = []string{rollback, "Starting up", "API listen on /x"}
		}, "rolled-back", ""},
		{"locked after the rejoin", []quorum.Reach{up, up}, func(e *Evidence) {
			e.State = Locked
			e.Log = []string{rollback, "Starting up", "API listen on /x", "Starting up", "API listen on /x"}
		}, "", ""},
		{"data-root", nil, func(e *Evidence) { e.State, e.OtherRoot, e.Config.DataRoot = Inactive, "/new", true }, "data-root-moved",
			`sed -i.bak -zE 's#("data-root"\s*:\s*)(true|"[^"]*")#\1"/var/lib/docker"#' /etc/docker/daemon.json; stop; start`},
		{"snap", nil, func(e *Evidence) { e.State, e.OtherRoot = Inactive, "/snap" }, "data-root-moved",
			"snap stop --disable docker; systemctl enable docker.socket docker.service; systemctl restart docker.socket docker.service"},
		{"address of another network", nil, func(e *Evidence) {
			e.LostAddr, e.Addrs = lost, []Addr{{"eth0", netip.MustParsePrefix("192.168.0.2/24")}}
		}, "address-gone engine-stopped", "start"},
		{"all addresses changed", []quorum.Reach{down, down}, func(e *Evidence) { e.State, e.LostAddr = Hung, lost }, "address-gone quorum-lost", ""},
		{"clock corrected since", nil, func(e *Evidence) { e.State, e.Error = Failed, "certificate not valid before noon" }, "certificate-not-yet-valid", "stop; start"},
		{"expired beside a quorum", []quorum.Reach{up, up}, func(e *Evidence) { e.NotAfter = e.Now }, "certificate-expired", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := stopped(c.others...)
			c.change(&e)
			causes := Diagnose(e)
			var codes []string
			for _, one := range causes {
				codes = append(codes, one.Code)
				if one.Problem == "" || strings.Contains(one.Problem, ". ") || !strings.HasPrefix(one.Text, one.Problem) {
					t.Errorf("%s has the problem %q and the text %q", one.Code, one.Problem, one.Text)
				}
			}
			if got := strings.Join(codes, " "); got != c.codes {
				t.Fatalf("causes %q, want %q", got, c.codes)
			}
			if c.fix != "" && strings.Join(causes[0].Fixes[0].Commands, "; ") != c.fix {
				t.Errorf("fix %q, want %q", causes[0].Fixes[0].Commands, c.fix)
			}
		})
	}
}

func TestLogIsRedacted(t *testing.T) {
	e := stopped()
	e.Log = []string{
		"join SWMTKN-1-hush-hush and SWMKEY-1-hu+sh/hush \x1b[2J", "proxy http://user:hush@proxy:3128 Authorization: Bearer hushhushhush",
		`form {"password":"hush"} {\"JoinToken\":\"hush\"} api_key=hush secret="hush"`, strings.Repeat("x", 395) + "SWMKEY-1-hush",
	}
	got := strings.Join(Diagnose(e)[0].Evidence, "\n")
	if strings.Contains(got, "hu") || strings.Contains(got, "\x1b") || !strings.Contains(got, "http://[redacted]proxy:3128") {
		t.Error(got)
	}
}

func TestTableIsDocumented(t *testing.T) {
	page, err := runbooks.Read("engine-down")
	require.NoError(t, err)
	for _, r := range slices.Concat(table(), fallbacks(), quorumRules()) {
		if !strings.Contains(page.Text, "`"+r.code+"`") || !slices.Contains(runbooks.Names(), r.runbook) {
			t.Errorf("%s is not in the table of the runbook, or there is no runbook %s", r.code, r.runbook)
		}
	}
}

func TestGossipKeysAreRedacted(t *testing.T) {
	if got := clean("BindPort:0 Keys:[[95 77 187] [118 23 75]] PacketBufferSize:1400"); got != "BindPort:0 Keys:[redacted] PacketBufferSize:1400" {
		t.Errorf("got %q", got)
	}
}

func TestNoSingleUnlockWithoutAQuorum(t *testing.T) {
	e := stopped()
	e.Autolock = true
	view := e.Verdict.View
	view.Self = e.Self
	view.Voters = append(view.Voters,
		quorum.Voter{ID: "id2", Hostname: "m2", Reach: quorum.Unreachable, Facts: &quorum.Facts{Locked: true}},
		quorum.Voter{ID: "id3", Hostname: "m3", Reach: quorum.Unreachable, Facts: &quorum.Facts{Stopped: true}})
	e.Verdict = quorum.Judge(view)
	if got := fmt.Sprint(Diagnose(e)); strings.Contains(got, "key unlock") || !strings.Contains(got, "`swarmdr status` on m3") {
		t.Errorf("got %s", got)
	}
}
