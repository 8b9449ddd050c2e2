package drill

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestLastGood checks that a failed drill does not replace the last good report.
func TestLastGood(t *testing.T) {
	dir := t.TempDir()
	if last, err := Last(dir); last != nil || err != nil {
		t.Errorf("of none: %+v, %v", last, err)
	}
	begin := time.Date(2026, 11, 21, 3, 0, 0, 0, time.UTC)
	for day, ok := range []bool{true, false, false} {
		r := reported()
		r.Ended, r.OK = begin.AddDate(0, 0, day), ok
		require.NoError(t, SaveLast(dir, r, ""))
		last, err := Last(dir)
		if err != nil || last.OK != ok || !last.At.Equal(r.Ended) {
			t.Errorf("day %d: %+v, %v", day, last, err)
		} else if good := last.Good(); good == nil || !good.At.Equal(begin) {
			t.Errorf("day %d: the last good one is %+v", day, good)
		}
	}
}

// A host that lacks an image says nothing about the backups.
func TestUntestedDrillIsNoFailure(t *testing.T) {
	for _, c := range []struct {
		err  error
		isOK bool
	}{{ErrNotTested, true}, {ErrServices, false}, {errors.Join(ErrNotTested, ErrNotIsolated), false}} {
		r := reported()
		r.Untested = true
		r.end(c.err)
		d := forHealth(r)
		if r.OK || d.OK != c.isOK || (d.OK && !strings.Contains(d.NotCovered, c.err.Error())) {
			t.Errorf("after %q, the report has ok=%t, and status gets %+v", c.err, r.OK, d)
		}
	}
}
