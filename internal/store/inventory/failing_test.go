package inventory

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// fail gives db a history of failed tasks that begins at a time, and a task that has just started.
func (f *fixture) fail(count int, since time.Time) {
	f.runOn("n1")
	f.Read = since
	for i := range count {
		task := workload.Task{ID: fmt.Sprint(i), ServiceID: "db", Slot: 1, NodeID: "n1", State: "failed", Error: "task: non-zero exit (1)", Created: f.Read}
		f.Read = f.Read.Add(8 * time.Second)
		task.Changed = f.Read
		f.Tasks = append(f.Tasks, task)
	}
	f.Tasks[0].Created = f.Read
	f.Tasks[0].Changed = f.Read
}

func (f *fixture) backUpNotingFailures(at int) *volumes.Backup {
	x := f.inventory()
	s := x.Service("db")
	earlier := f.backups
	b := f.backUp(f.Nodes[0], at)
	s.NoteFailing(s.Items[0], b, x.Model, func() []*volumes.Backup { return earlier })
	return b
}

func TestBackupsDuringFailures(t *testing.T) {
	f := newFixture()
	remedy := func() string { return f.inventory().Assess()[0].FailingRemedy }
	command := workload.RestoreCommand{Service: "db", At: f.backup.Finished}.String()
	cautions := func(at int) string { return strings.Join(f.backUpNotingFailures(at).Cautions(), " ") }
	want := func(what, text string, warns bool) {
		t.Helper()
		namesEarlier := strings.Contains(text, command)
		if strings.HasPrefix(what, "a backup") { // a record alone does not show who else writes the data
			namesEarlier = strings.Contains(text, f.backup.DescribeExactTime())
		}
		if (text != "") != warns || namesEarlier != warns {
			t.Errorf("%s has the warning %q", what, text)
		}
	}

	f.fail(1, hour(2))
	want("a backup after one crash", cautions(2), false)
	want("a service after one crash", remedy(), false)

	f.fail(4, hour(3)) // the history no longer has the first failure
	want("a failing service", remedy(), true)
	want("a backup of a failing service", cautions(3), true)

	f.runOn()
	want("a backup of the stopped service", cautions(4), true)

	f.fail(4, hour(5))
	f.Read = hour(6)
	want("a service that runs again", remedy()+strings.Join(f.inventory().Assess()[0].Warnings, " "), false)
	if note := f.backUpNotingFailures(6).Failing; note != nil {
		t.Errorf("the backup of the running service has the note %+v", note)
	}
}

func TestBackupAfterTheFirstFailureIsNotFromBefore(t *testing.T) {
	f := newFixture()
	f.backUp(f.Nodes[0], 2)
	f.fail(3, hour(2).Add(-10*time.Second))
	if got := f.backUpNotingFailures(3).Failing.Before.Name; got != f.backup.Name() {
		t.Errorf("got %s, want %s", got, f.backup.Name())
	}
}
