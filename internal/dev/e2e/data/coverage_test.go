package data_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestImages has a subtest for each of Docker's image stores.
func TestImages(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		v := newFastRig(t, c.Lab(1, 0))
		v.Configure("")
		v.ImportShellImage()
		const build = `docker rm -f build; docker create --name build swarmdr/shell:1 sh && echo %s >%s/version && docker cp %[2]s/version build:/ && docker commit build app:latest && docker rm build`
		v.Succeed("m1", fmt.Sprintf(build, "running", v.Dir))
		for _, name := range []string{"api", "web"} {
			v.Succeed("m1", "docker service create --no-resolve-image --restart-max-attempts 1 --stop-signal KILL --name "+name+" app:latest sleep infinity")
		}
		v.Succeed("m1", fmt.Sprintf(build, "not deployed", v.Dir))
		if !strings.Contains(setUpAll(v), "web: app:latest") {
			t.Error("setup does not show the image")
		}
		for _, want := range []int{1, 0} {
			if _, progress, code := v.Try("m1", "volume", "backup"); code != 0 || strings.Count(progress, "saving the image\n") != want {
				t.Errorf("exit %d, want %d copies of the image:\n%s", code, want, progress)
			}
		}
		v.Must("drill", "--volumes", "--identity", v.Identity())

		v.Succeed("m1", "docker service scale api=0 web=0")
		v.WaitFor("the images to be removed", func() bool {
			out, _ := v.Shell("m1", "docker container prune -f >/dev/null; docker image prune -af >/dev/null; docker images -aq")
			return out == ""
		})
		v.Succeed("m1", "docker service scale --detach web=1")
		v.Must(v.RestoreArgs("web")...)
		if got := v.AwaitInTask("web", "cat /version"); got != "running\n" {
			t.Errorf("the service has the image %q", got)
		}
		if _, progress, code := v.Try("m1", "volume", "backup"); code != 0 || strings.Contains(progress, "saving") {
			t.Errorf("exit %d, and the loaded image must count as the same:\n%s", code, progress)
		}
	})
}

// TestOneListOfFindings compares status, the page and the metrics before and after one setting.
func TestOneListOfFindings(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1})
	a := v.Agents()
	a.Configure("  - {name: hot, cron: '0 0 1 1 *', run: [backup, --mode, hot]}\n")
	v.Succeed("m1", "docker service create --no-resolve-image --name db --mount src=rows,dst=/data "+lab.TaskImage)
	v.Write(v.VolumeDir("m1", "rows")+"/app.sqlite", "rows")
	v.Must("setup", "--no-agent")
	a.StartAgent("m1")

	wantFindings := func(name string, answer string, codes ...string) {
		t.Helper()
		isOwn := regexp.MustCompile("data|image|engine|held|outside").MatchString
		own := func(all []quorum.Finding) (found []string) {
			for _, f := range all {
				if isOwn(f.Code) {
					found = append(found, f.Code)
				}
			}
			return found
		}
		a.ReportOf("m1", fmt.Sprint("the findings ", codes), func(r health.Report) bool { return r.Data != nil && slices.Equal(own(r.Problems()), codes) })
		s := v.ReadStatus("m1")
		page, metrics := a.Get("m1", "/"), a.Get("m1", "/metrics")
		if !slices.Equal(own(s.Problems), codes) || !strings.Contains(page, answer) {
			t.Errorf("status has %v, want %v and %q on the page", s.Problems, codes, answer)
		}
		for _, f := range s.Problems {
			series := fmt.Sprintf("swarmdr_finding{code=%q,severity=%q,subject=%q} 1", f.Code, f.Status, f.Subject)
			if isOwn(f.Code) && (!strings.Contains(page, "<code>"+f.Code+"</code>") || !strings.Contains(metrics, series)) {
				t.Errorf("the page or the metrics lack %s", series)
			}
		}
		text, _, _ := v.Try("m1", "status")
		t.Log(text)
		if dir := os.Getenv("SWARMDR_PAGES"); dir != "" { // for a person to look at
			v.Write(dir+"/"+name+".html", page)
		}
	}
	wantFindings("before", "Not protected: db.", quorum.CodeUnprotected, quorum.CodeNoImageBackup)
	if out, _, _ := v.Try("m1", "quorum", "-o", "json"); strings.Contains(out, quorum.CodeUnprotected) || strings.Contains(out, quorum.CodeNoImageBackup) {
		t.Errorf("the warnings about data count for the exit code of quorum:\n%s", out)
	}

	v.Must("setup", "--no-agent", "--volumes", "all")
	a.EndAll()
	a.StartAgent("m1")
	begin := time.Now()
	wantFindings("after", "Protected: 1 of 1 service.")
	t.Logf("the agent made the first backups within %.0f s", time.Since(begin).Seconds())

	v.Check(v.Lab.Kill("m1"))
	a.ReportOf("m1", "the cause", func(r health.Report) bool {
		return slices.ContainsFunc(r.Problems(), func(f quorum.Finding) bool { return f.Code == quorum.CodeCause })
	})
	if !strings.Contains(a.Get("m1", "/metrics"), `code="engine-fault"`) || !strings.Contains(a.Get("m1", "/"), "<code>engine-fault</code>") {
		t.Error("the page or the metrics lack the cause")
	}
}

func hasQuorumAlarm(f *e2e.Fixture, name string) bool {
	var state notify.State
	f.Decode(f.Read(filepath.Join(f.Node(name).Dir(), "swarmdr", "notify.json")), &state)
	_, isOpen := state.Conditions["quorum"]
	return isOpen
}

// TestEachManagerCutOff isolates one manager after the other. Nothing restarts.
func TestEachManagerCutOff(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3})
	a := f.Agents()
	a.Configure(e2e.OnDemand)
	var mailboxes []*e2e.Mailbox
	for _, name := range f.Managers() {
		mailboxes = append(mailboxes, f.Notified(name, "quorum"))
	}
	a.StartAgent(f.Managers()...)
	for _, name := range f.Managers() {
		f.Check(f.Lab.Partition(name))
		// The partition must outlast its detection and the 30 s by which a message is delayed, on both sides. The test also
		// counts the messages that must not be sent, so it cannot wait for a condition.
		time.Sleep(80 * time.Second)
		f.Check(f.Lab.Heal())
		f.WantAllUp()
		// Its return can cost the others their leader. They would then take the next partition for the same alarm.
		f.WaitFor("no agent has an open alarm about the quorum", func() bool {
			return !slices.ContainsFunc(f.Managers(), func(other string) bool { return hasQuorumAlarm(f, other) })
		})
	}
	for i, name := range f.Managers() {
		m := mailboxes[i]
		defer func() { t.Logf("%s has sent:\n%s", name, m) }()
		// The cause of a fault is a warning, but is sent at once.
		f.WaitFor("each alarm of "+name+" has its all-clear", func() bool { return m.Open()+m.Count(": warning: ") == 0 })
	}
	for i, name := range f.Managers() { // the last manager's return has caused a real election
		r := a.Report(name)
		t.Logf("%s: %+v", name, r.Quorum.Rates)
		if mailboxes[i].Alarms() == 0 || r.Quorum.Status == "critical" || strings.Contains(fmt.Sprint(r.Problems()), "restarted") {
			t.Errorf("%s is %s: %v", name, r.Quorum.Status, r.Problems())
		}
	}
}
