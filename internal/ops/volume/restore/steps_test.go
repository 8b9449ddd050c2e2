package restore

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func TestNeedsSlowStart(t *testing.T) {
	absent := volumes.FoundImage{}
	plain := volumes.FoundImage{ID: "id"}
	checked := volumes.FoundImage{ID: "id", HasHealthCheck: true}
	for _, c := range []struct {
		method          workload.Method
		database, check string
		image           volumes.FoundImage
		replicas        int
		want            bool
	}{
		{workload.Pause, node.MySQL, "CMD", plain, 1, true},
		{workload.Pause, node.PostgreSQL, "", checked, 1, true},
		{workload.Pause, node.PostgreSQL, "NONE", checked, 1, false},
		{workload.Pause, node.PostgreSQL, "", absent, 1, false},
		{workload.Pause, node.PostgreSQL, "CMD", plain, 0, false},
		{workload.Pause, node.PostgreSQL, "CMD", plain, 2, false},
		{workload.Pause, "SQLite", "CMD", plain, 1, false},
		{workload.Dump, node.MySQL, "CMD", plain, 1, false},
		{volumes.BaseBackup, node.PostgreSQL, "", absent, 1, true},
		{volumes.BaseBackup, node.PostgreSQL, "", plain, 1, false},
	} {
		s := Step{Backup: &volumes.Backup{Method: c.method}, service: &inventory.Service{}}
		s.Backup.Parts = []volumes.Part{{Database: c.database}}
		s.service.Homes = []workload.Home{{}}
		s.service.HealthCheck = c.check
		s.service.Replicas = c.replicas
		if got := s.needsSlowStart(c.image); got != c.want {
			t.Errorf("got %v for %+v", got, c)
		}
	}
}
