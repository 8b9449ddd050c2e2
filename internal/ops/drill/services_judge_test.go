package drill

import (
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func TestBadBackupIsNoFailureOfTheTask(t *testing.T) {
	dump := &volumes.Backup{}
	dump.Dump = "1234"
	for name, sample := range map[string]*volumerestore.Sample{
		"damaged files":   {Backup: &volumes.Backup{}, Err: errors.New("ciphertext verification failed")},
		"unreadable dump": {Backup: dump, Err: node.ErrUnreadable},
		"rejected dump":   {Backup: dump, Err: engine.ExitError{Code: 1}},
	} {
		if new(rehearsal).isTaskFailure(t.Context(), &subject{Sample: sample}) {
			t.Errorf("%s: a missing capability would excuse it", name)
		}
	}
}
