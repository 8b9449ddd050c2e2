package backup

import (
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// TestBaseBackupBesideOtherDatabase plans a service whose SQLite does not fit into the pause either.
func TestBaseBackupBesideOtherDatabase(t *testing.T) {
	postgres, other := node.Database{Name: node.PostgreSQL, Server: true}, node.Database{Name: "SQLite"}
	newJob := func(mounts ...[]node.Database) *job {
		j := &job{running: 1, pause: pauseForDatabase, databases: map[workload.Data][]node.Database{}, service: &inventory.Service{}, item: &inventory.Item{}}
		j.template.Method = workload.Pause
		for i, all := range mounts {
			f := node.Found{Data: workload.Data{Kind: workload.Volume, Source: fmt.Sprint(i)}, Databases: all}
			j.found = append(j.found, f)
			j.files = append(j.files, f)
			j.databases[f.Data] = all
		}
		return j
	}
	j := newJob([]node.Database{postgres}, []node.Database{other})
	require.NoError(t, j.avoidPause())
	if len(j.postgresMounts()) != 1 || len(j.files) != 1 || j.pause != pauseForDatabase {
		t.Errorf("the other mount has lost its pause: %+v", j)
	}
	require.NoError(t, j.avoidPause())
	if len(j.postgresMounts()) != 1 || len(j.files) != 0 || len(j.template.Omitted) != 1 {
		t.Errorf("want a base backup, and the other mount omitted: %+v", j)
	}
}
