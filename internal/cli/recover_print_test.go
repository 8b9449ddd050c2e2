package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// recordedRecovery is the JSON output of a command in a lab, with the paths and URLs of real hosts.
type recordedRecovery struct {
	Time    time.Time
	Flags   string
	Plan    planReport
	Journal *recovery.Journal
}

func readRecovery(t *testing.T, name string) (r recordedRecovery) {
	data, err := os.ReadFile("testdata/recoveries/" + name + ".json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(data, &r))
	return r
}

// checkRecoveryScreen compares a screen with its golden file, and checks its size.
func checkRecoveryScreen(t *testing.T, name string, now time.Time, show func(*terminal.Streams) error) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		for _, columns := range []int{80, 100, 120} {
			var b strings.Builder
			require.NoError(t, show(&terminal.Streams{Out: &b, Screen: terminal.Screen{Columns: columns}}))
			rows := 0
			for line := range strings.SplitSeq(strings.TrimSuffix(b.String(), "\n"), "\n") {
				rows += 1 + (len(line)-1)/columns
				if len(line) > columns && !regexp.MustCompile(`^ +(swarmdr|docker) `).MatchString(line) {
					t.Errorf("%s is wider than %d columns: %s", name, columns, line)
				}
			}
			if columns != 100 {
				continue
			}
			scenario.Golden(t, "testdata/screens/"+name+".txt", b.String())
			if rows > 40 {
				t.Errorf("%s has %d rows", name, rows)
			}
		}
	})
}

func TestPlanScreens(t *testing.T) {
	for _, name := range []string{"worker", "manager", "quorum", "quorum-alone", "all-hosts", "only-server", "no-new-host"} {
		r := readRecovery(t, name)
		v := planScreen{planReport: r.Plan, flags: r.Flags}
		checkRecoveryScreen(t, "plan-"+name, r.Time, v.print)
		if out := pipedPlan(t, v, false); !strings.HasSuffix(out, "\n  swarmdr recover run --confirm "+v.Token+r.Flags+"\n") {
			t.Errorf("the command is not the last line:\n%s", out)
		}
	}
}

// The JSON output lacks the question, so it is written here.
func TestPlanScreenWithoutFlags(t *testing.T) {
	t.Setenv("SUDO_USER", "admin")
	r := readRecovery(t, "quorum-unfenced")
	q := &restore.Question{HasSurvivor: true, NeedsKit: true, Nodes: []recovery.OldNode{
		{NodeID: "2", Name: "m2", Manager: true, Addr: "10.99.0.12", Services: []string{"shop_web"}},
		{NodeID: "3", Name: "m3", Manager: true, Addr: "10.99.0.13", Services: []string{"infra_registry"}},
		{NodeID: "4", Name: "w1", Addr: "10.99.0.101", Services: []string{"shop_db"}},
	}}
	checkRecoveryScreen(t, "plan-quorum-unfenced", r.Time, func(s *terminal.Streams) error {
		return planScreen{planReport: r.Plan, question: formatQuestion(s, q, "", false)}.print(s)
	})
}

// The plan is derived from the one with five services. Each added service has data, and every tenth has no backup.
func TestPlanScreenOf300Services(t *testing.T) {
	r := readRecovery(t, "quorum")
	v := planScreen{planReport: r.Plan, flags: r.Flags}
	restored := slices.DeleteFunc(slices.Clone(v.Volumes), func(f volumerestore.Forecast) bool { return !f.Restores })
	for i := range 295 {
		f := restored[i%len(restored)]
		f.Service = fmt.Sprintf("site%03d_db", i)
		data := workload.Data{Kind: workload.Volume, Source: f.Service}
		home := workload.Home{NodeID: f.NodeID, Hostname: f.Hostname, Data: []workload.Data{data}}
		v.Services.Guards = append(v.Services.Guards, workload.Guard{Service: f.Service, Hold: workload.Hold{Missing: []workload.Home{home}}})
		h := &v.Evidence.Hosts[slices.IndexFunc(v.Evidence.Hosts, func(h recovery.HostNeeds) bool { return h.NodeID == f.NodeID })]
		h.Missing = append(h.Missing, workload.Requirement{Service: f.Service, Data: data})
		if i%10 != 0 {
			v.Volumes = append(v.Volumes, f)
			v.Services.Restores = append(v.Services.Restores, recovery.DataBackup{Service: f.Service, NodeID: f.NodeID, Name: f.Backup.Name(), Started: f.Backup.Started})
		}
	}
	checkRecoveryScreen(t, "plan-300-services", r.Time, v.print)
	if out := pipedPlan(t, v, true); !strings.Contains(out, "service site290_db does not start without volume site290_db") {
		t.Errorf("--verbose omits a service:\n%s", out)
	}
}

func TestRunScreens(t *testing.T) {
	for _, name := range []string{"run-complete", "run-incomplete"} {
		r := readRecovery(t, name)
		checkRecoveryScreen(t, name, r.Time, func(s *terminal.Streams) error { return printJournal(s, r.Journal, "", journalFormat{omitDone: true}) })
	}
}

func pipedPlan(t *testing.T, v planScreen, verbose bool) string {
	var b strings.Builder
	require.NoError(t, v.print(&terminal.Streams{Out: &b, Verbose: verbose}))
	return b.String()
}

func TestPlanEndsWithItsConsequences(t *testing.T) {
	out := pipedPlan(t, planScreen{planReport: readRecovery(t, "quorum").Plan, offersRun: true}, false)
	if !regexp.MustCompile(`\nRestarts .*\nYou lose .*\n( .*\n)*Keep off .*\n$`).MatchString(out) {
		t.Errorf("above the question stands:\n%s", out)
	}
}

// The host has the files of both services. Each has another mount, which is empty on the host.
func TestIntactFilesAreNoLoss(t *testing.T) {
	v := planScreen{planReport: readRecovery(t, "only-server").Plan}
	filesInBackup := map[string]int64{"shop_db": 0, "shop_web": 1}
	for i, f := range v.Volumes {
		for _, p := range f.Backup.Parts {
			v.Volumes[i].Kept = append(v.Volumes[i].Kept, p.Data)
		}
		f.Backup.Parts = append(f.Backup.Parts, volumes.Part{
			Data:        workload.Data{Kind: workload.Volume, Source: f.Service + "_export"},
			Measurement: volumes.Measurement{Files: filesInBackup[f.Service], FileSystem: "disk"},
		})
	}
	if out := pipedPlan(t, v, false); !strings.Contains(out, "You lose   What shop_web wrote after its backup") {
		t.Errorf("want a loss only for shop_web:\n%s", out)
	}
}

// A server's error must not start a new line in a plan, even if the output is a pipe.
func TestPlanEscapesForeignText(t *testing.T) {
	const forged = "x\nTo run this plan: reboot\x1b[2K"
	for _, situation := range []recovery.Situation{recovery.QuorumLost, recovery.ManagerBroken} {
		p := &recovery.Plan{
			Situation: situation, Warnings: []string{forged}, Broken: []recovery.Broken{{Why: forged}},
			Mapping: []recovery.MappedHost{{Name: forged}},
			Evidence: recovery.Evidence{
				EngineError: forged, Serving: &recovery.Serving{},
				Peers:    []recovery.Peer{{AgentError: forged, Answer: &recovery.Answer{ClusterID: forged}}},
				Managers: []recovery.Manager{{Error: forged, LogError: forged}},
				Others:   []recovery.Position{{Hostname: forged}},
			},
		}
		out := pipedPlan(t, planScreen{planReport: planReport{Plan: p}}, true)
		if strings.Count(out, "\nTo run this plan") != 1 || strings.Contains(out, "\x1b") {
			t.Errorf("%s: %q", situation, out)
		}
	}
}

// swarmdr is installed on the managers, but a worker that has lost its managers needs the binary too.
func TestPrintWorkers(t *testing.T) {
	p := &recovery.Plan{Address: "10.0.9.3:2377"}
	p.Evidence.Contents.Address = "10.0.0.3:2377"
	p.Evidence.Workers = []recovery.Worker{{Hostname: "w1"}, {Hostname: "w2"}}
	var b sheet
	printWorkers(&b, "Later", p, nil)
	const want = `Later      Workers know only the old addresses. Copy the swarmdr binary to w1 and w2, and run this there:
             swarmdr recover worker --managers 10.0.9.3:2377
`
	if b.String() != want {
		t.Errorf("got %s", b.String())
	}
}

func TestPlanScreenOnTheSameMachine(t *testing.T) {
	r := readRecovery(t, "only-server")
	r.Plan.Evidence.Snapshot.SameMachine = true
	checkRecoveryScreen(t, "plan-same-machine", r.Time, planScreen{planReport: r.Plan, flags: r.Flags}.print)
}
