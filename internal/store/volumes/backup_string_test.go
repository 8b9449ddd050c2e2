package volumes

import (
	"strings"
	"testing"
	"time"
)

func TestBackupPrintsTheTimeThatSelectsIt(t *testing.T) {
	b := &Backup{Started: time.Now().Add(-time.Hour), Finished: time.Date(2026, 11, 21, 14, 2, 29, 5e8, time.UTC)}
	if got := b.DescribeTime(); got != "2026-11-21 14:02:30 UTC" {
		t.Errorf("a list shows %s", got)
	}
	if !strings.Contains(b.String(), "2026-11-21 14:02:29.5 UTC") {
		t.Errorf("%q lacks the time by which the backup had finished", b)
	}
}
