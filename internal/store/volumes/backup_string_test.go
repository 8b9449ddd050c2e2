package volumes

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func TestBackupPrintsTheTimeThatSelectsIt(t *testing.T) {
	b := &Backup{Started: time.Now().Add(-time.Hour), Finished: time.Now()}
	if !strings.Contains(b.String(), units.Time(b.Finished)) {
		t.Errorf("%q lacks the time at which the backup finished", b)
	}
}
