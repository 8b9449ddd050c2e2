package recover

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// diskHost is a host whose volume pg may be empty. The scheduler's volumes are those with files.
type diskHost struct {
	scheduledDaemon
	hasEmptyVolume bool
}

func (h diskHost) Status(ctx context.Context) (Status, error) {
	st, err := h.scheduledDaemon.Status(ctx)
	if err == nil {
		st.DataRoot = "/docker"
	}
	return st, err
}

func (h diskHost) Has(ctx context.Context, d workload.Data) (bool, error) {
	has, err := h.scheduledDaemon.Has(ctx, d)
	return has || h.hasEmptyVolume, err
}

func (h diskHost) isEmptyDir(_ context.Context, path string) (bool, error) {
	isFilled := h.f.volumes[h.host+"/pg"]
	switch {
	case path == "/docker/volumes":
		return false, nil
	case path == "/docker/volumes/pg/_data" && (isFilled || h.hasEmptyVolume):
		return !isFilled, nil
	}
	return false, fs.ErrNotExist
}

// giveDisk makes the files of m1 visible.
func giveDisk(o *RunOptions, hasEmptyVolume bool) {
	m1 := &o.Gather.Managers[0]
	h := diskHost{m1.Daemon.(scheduledDaemon), hasEmptyVolume}
	m1.Daemon, m1.IsEmptyDir = h, h.isEmptyDir
}

// startLate starts dockerd on m1 when the run asks for it.
func (s *scheduledSwarm) startLate(o *RunOptions) {
	s.others["m1"].down = true
	o.Plan.Fenced = []string{"m1"}
	o.Progress = func(text string) {
		if strings.HasPrefix(text, "waiting for dockerd on m1") {
			s.others["m1"].down = false
		}
	}
}

// The plan alone decides a fate, so each row is a hand-made Evidence. TestPromises runs the hosts that answer late.
func TestFates(t *testing.T) {
	for _, row := range []string{
		// host, volume, service, backup, more: action, and whether the service is held
		"survivor filled running usable: keep",
		"survivor empty running usable: keep",
		"survivor missing running usable: restore, held",
		"survivor missing running none: stay held, held",
		"survivor missing stopped usable: keep",
		"new missing running usable: restore, held",
		"new empty running usable: restore, held",
		"new filled running usable: keep",
		"new empty running locked: stay held, held",
		"new empty running none: stay held, held",
		"new missing stopped usable: restore",
		"new missing stopped locked: leave in backup",
		"new missing moved usable: report move",
		"new missing moved locked: report move",
		"new missing moved none: report move",
		"late empty running usable: restore, held",
		"late empty running locked: check on return, held",
		"late filled running none: check on return, held",
		"late empty stopped usable: restore",
		"shared filled running usable: restore, held",
		"shared missing running none: stay held, held",
		"shared missing stopped usable: restore",
		"none missing running usable: stay held, held",
		"none missing stopped locked: leave in backup",
		"none missing moved none: report move",
		"new missing moved usable keep-old: restore",
		"new missing moved locked keep-old: report move",
		"new missing moved none share: keep",
		"new filled running usable share: keep",
		"new empty running usable share: restore, held",
		"shared filled running usable share: keep, held",
		"none filled running usable share: keep",
	} {
		given, want, _ := strings.Cut(row, ": ")
		words := strings.Fields(given)
		p := planFor(t, words[0], words[1], words[2], words[3], words[4:]...)
		if got := describeFates(p); got != want {
			t.Errorf("%s: got %q, want %q", given, got, want)
		}
		text, err := json.Marshal(p)
		require.NoError(t, err)
		var stored Plan
		require.NoError(t, json.Unmarshal(text, &stored))
		needsRun := !strings.HasPrefix(want, "keep") && want != "leave in backup"
		if got := describeFates(&stored); needsRun && got != want {
			t.Errorf("%s: the journal has %q, want %q", given, got, want)
		}
	}
}

func describeFates(p *Plan) string {
	var words []string
	for _, f := range p.Fates() {
		words = append(words, string(f.Action))
		if f.Held {
			words = append(words, "held")
		}
	}
	return strings.Join(words, ", ")
}

// planFor plans the services after the loss of m2. The service db had its data there, or else on the survivor m1.
func planFor(t *testing.T, host, volume, service, backup string, more ...string) *Plan {
	home := "m2"
	if host == "survivor" {
		home = "m1"
	}
	f := schedulerWith(home, "m1", "m2")
	f.Nodes[1].Ready = false
	b := DataBackup{Service: "db", NodeID: "id-" + home, Stopped: service == "stopped"}
	switch service {
	case "stopped":
		f.Tasks = nil
	case "moved":
		next := f.Tasks[0]
		next.NodeID, next.Created = "id-m1", next.Created.Add(1)
		f.Tasks[0].Desired = "shutdown"
		f.Tasks = append(f.Tasks, next)
		b.NodeID, b.MovedFrom = "id-m1", "id-m2"
	}
	p := &Plan{Situation: QuorumLost, Steps: []Step{{Kind: StepVerify}}}
	p.KeepOld = slices.Contains(more, "keep-old")
	if slices.Contains(more, "share") {
		f.Policy.Runs.Shared = []workload.SharedData{{Data: workload.Data{Kind: workload.Volume, Source: "pg"}, Share: "/mnt"}}
	}
	e := &p.Evidence
	e.Contents.NodeID, e.Hostname = "id-m1", "m1"
	e.Peers = []Peer{{NodeID: "id-m2", Hostname: "m2"}}
	e.services = workload.New(f.Swarm)
	if backup == "usable" {
		b.Name, b.Local = "first", &LocalData{{Kind: workload.Volume, Source: "pg"}}
	}
	if backup != "none" {
		e.backups = []DataBackup{b}
	}
	m2 := Manager{Name: "m2", NodeID: "id-m2", Hostname: "m2"}
	switch host {
	case "new":
		m2.Status.State = StateInactive
		e.Managers = []Manager{m2}
	case "late":
		m2.Error = "dockerd is stopped"
		e.Managers = []Manager{m2}
	case "shared":
		m2.Shares = &SharedHost{}
		e.NewWorkers = []Manager{m2}
	}
	f.volumes = map[string]bool{"m1/pg": true}
	f.volumes[home+"/pg"] = volume == "filled"
	p.Mapping = p.mapping()
	for _, h := range p.Mapping {
		disk := diskHost{scheduledDaemon{nil, fakeEditor{f, h.Name}}, volume == "empty"}
		i := e.inspectorOf(h, NamedDaemon{Daemon: disk, IsEmptyDir: disk.isEmptyDir})
		i.dataRoot = "/docker"
		e.Hosts = append(e.Hosts, i.inspect(t.Context(), append(e.services.Requirements()[h.NodeID], e.idleData(i)...)))
	}
	p.planServices()
	return p
}

// The restorer is a fake. TestLateHosts in package volume has the real one's decisions for these hosts.
func TestPromises(t *testing.T) {
	for name, c := range map[string]struct {
		isOld, isFilled bool
		backup, want    string
	}{
		"a new host with an empty volume":  {backup: "first", want: "on m1; restored"},
		"a new host with other files":      {backup: "first", isFilled: true, want: "down, held; problem"},
		"a new host without a backup":      {want: "down, held; problem"},
		"an old host with its files":       {backup: "first", isOld: true, isFilled: true, want: "on m1; kept"},
		"an old host with an empty volume": {backup: "first", isOld: true, want: "on m1; restored"},
	} {
		bubble(t, name, func(t *testing.T) {
			d, o := newDataCase(t)
			d.name = c.backup
			d.s.f.volumes["m1/pg"] = c.isFilled
			if c.isOld {
				d.s.others["m1"].state = StateLocked
			}
			giveDisk(&o, true)
			d.s.startLate(&o)
			j, err := runScheduled(t, o)
			got := d.s.f.describe("db")
			switch {
			case errors.Is(err, ErrServicesDown):
				got += strings.Repeat("; problem", len(j.Problems))
			case err != nil:
				t.Fatal(err)
			case j.Plan.Services.Restores[0].Restored:
				got += "; restored"
			case strings.Contains(j.Plan.Services.Restores[0].Kept, "m1 already has volume pg"):
				got += "; kept"
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestVerdict(t *testing.T) {
	running := workload.New(schedulerWith("m2", "m1", "m2").Swarm)
	short := []workload.Shortfall{{Service: "db", Expected: 1}, {Service: "web", Expected: 1}}
	for name, c := range map[string]struct {
		service, backup string
		short           []workload.Shortfall
		failed          []Problem
		want            []string
	}{
		"a move without a backup":  {service: "moved", backup: "none", want: []string{"on m1, without the data that it had on m2"}},
		"the store is unavailable": {service: "running", backup: "usable", short: short, failed: []Problem{{Node: "m1", Step: StepRestoreData}}},
		"one restore has failed": {
			service: "running", backup: "usable", short: short, failed: []Problem{{Service: "db", Step: StepRestoreData}}, want: []string{"0 of 1"},
		},
	} {
		got, _ := outcome{plan: planFor(t, "new", "missing", c.service, c.backup), model: running, short: c.short, failed: c.failed}.verdict()
		if !slices.EqualFunc(got, c.want, func(p Problem, text string) bool { return strings.Contains(p.Reason, text) && p.Step == "" }) {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
	}
}

func TestUnavailableStoreIsOneProblem(t *testing.T) {
	bubble(t, "until the run is repeated", func(t *testing.T) {
		d, o := newDataCase(t)
		d.err = errDown
		j, err := runScheduled(t, o)
		wantProblem(t, j, err, "", "The data of db was not restored", "repeat this command")
		d.s.f.want(t, "db", "down, held")
		d.err = nil
		_, err = Run(t.Context(), j.Plan.Token, o)
		require.NoError(t, err)
		d.s.f.want(t, "db", "on m1")
	})
}
