package restore_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// sabotage has a swarm that has lost both hosts. db runs on n1, and has an older and a suspect backup beside its good one. agent
// is global, and archive is stopped.
type sabotage struct {
	*world
	*recovery.Plan
	mapping        map[string]string
	older, suspect *volumes.Backup
}

// TestSabotage breaks the plan of a recovery. The audit must name the mount. TestOpenMountIsAProblem shows that the run then fails.
func TestSabotage(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		change func(sabotage)
		want   string
	}{
		"none":                           {func(sabotage) {}, ""},
		"a forgotten home":               {func(s sabotage) { s.dropGuard("db"); s.dropRestores("db") }, "db: volume pg on"},
		"a forgotten global service":     {func(s sabotage) { s.dropGuard("agent"); s.dropRestores("agent") }, "agent: volume state on b"},
		"a forgotten stopped service":    {func(s sabotage) { s.dropRestores("archive") }, "archive: volume old on a"},
		"a skipped restore":              {func(s sabotage) { s.dropRestores("db") }, "db: volume pg on a"},
		"a restore that is called done":  {func(s sabotage) { s.restoreOf("archive", "n1").Restored = true }, "archive: volume old on a"},
		"a hold that is never made":      {func(s sabotage) { s.dropGuard("db") }, "db: volume pg on"},
		"an older backup":                {func(s sabotage) { s.restoreOf("db", "n1").Name = s.older.Name() }, "db: volume pg on a"},
		"a suspect backup":               {func(s sabotage) { s.restoreOf("db", "n1").Name = s.suspect.Name() }, "db: volume pg on a"},
		"the backup of another node":     {func(s sabotage) { s.restoreOf("agent", "n1").Name = s.restoreOf("agent", "n2").Name }, "agent: volume state on a"},
		"a wrong node":                   {func(s sabotage) { s.restoreOf("archive", "n1").NodeID = "n2" }, "archive: volume old on a"},
		"a placeholder taken for a disk": {sabotage.trustPlaceholder, "db: volume wal on a"},
	} {
		tests[name] = func(t *testing.T) {
			s := newSabotage(t)
			finish := s.Recover(volumetest.Disaster{Mapping: s.mapping, Sabotage: func(p *recovery.Plan) {
				s.Plan = p
				c.change(s)
			}})
			problems := finish()

			var open []string
			for _, m := range s.LastAudit.Open() {
				open = append(open, m.Service+": "+m.Data.String()+" on "+m.Hostname)
			}
			isNamed := strings.Contains(strings.Join(open, "\n"), c.want)
			if !isNamed || (len(problems) == 0) != (c.want == "") || len(s.LastAudit.Mounts) != 5 {
				t.Errorf("got the problems %+v, want %q among the open mounts of %+v", problems, c.want, s.LastAudit)
			}
		}
	}
	volumetest.Concurrently(t, tests)
}

func newSabotage(t *testing.T) sabotage {
	s := sabotage{world: newWorld(t, "n1", "n2"), mapping: map[string]string{"n1": "a", "n2": "b"}}
	n1 := s.Nodes["n1"]
	labels := volumetest.Labels("=true")
	s.Deploy("db", labels, volumetest.VolumeAt("pg", "/pg"), volumetest.VolumeAt("wal", "/wal"))
	s.Deploy("archive", labels, volumetest.VolumeAt("old", "/old"))
	s.Change(func() {
		agent := workload.Service{ID: "agent", Name: "agent", Global: true, Labels: labels, Mounts: []workload.Mount{volumetest.VolumeAt("state", "/state")}}
		s.State.Services = append(s.State.Services, agent)
	})
	s.Write(s.Nodes["n2"].VolumeDir("state"), files{"id": "second"})
	for _, name := range []string{"pg", "wal", "old", "state"} {
		s.Write(n1.VolumeDir(name), rowsOf(1))
	}
	s.older = s.BackUp("", "db")[0].Backup

	s.Write(n1.VolumeDir("pg"), files{"later": "row"})
	s.BackUp("")
	s.Empty(n1.VolumeDir("pg"))
	s.suspect = s.BackUp("suspect", "db")[0].Backup
	s.Scale("archive", 0)
	for _, now := range s.mapping {
		s.Nodes[now] = nodetest.New(t, s.Store)
	}
	return s
}

func (s sabotage) dropGuard(service string) {
	s.Services.Guards = slices.DeleteFunc(s.Services.Guards, func(g workload.Guard) bool { return g.Service == service })
}

func (s sabotage) dropRestores(service string) {
	s.Services.Restores = slices.DeleteFunc(s.Services.Restores, func(b recovery.DataBackup) bool { return b.Service == service })
}

func (s sabotage) restoreOf(service, nodeID string) *recovery.DataBackup {
	return &s.Services.Restores[slices.IndexFunc(s.Services.Restores, func(b recovery.DataBackup) bool { return b.Service == service && b.NodeID == nodeID })]
}

func (s sabotage) trustPlaceholder() {
	s.Write(s.Nodes["a"].VolumeDir("wal"), rowsOf(9))
	for i := range s.Evidence.Hosts {
		host := &s.Evidence.Hosts[i]
		host.Missing = slices.DeleteFunc(host.Missing, func(r workload.Requirement) bool { return r.Source == "wal" })
	}
}
