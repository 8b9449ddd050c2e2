package health

import (
	"errors"
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestKindOfFailingStores(t *testing.T) {
	failure := func(kind errkind.Kind) error { return fmt.Errorf("%w: %w", snapshot.ErrStore, kind.New("it fails")) }
	keys, name := failure(errkind.KeysRejected), failure(errkind.NameUnresolved)
	for i, c := range []struct {
		stores []error
		want   errkind.Kind
	}{
		{[]error{keys}, errkind.KeysRejected},
		{[]error{nil, keys, keys}, errkind.KeysRejected},
		{[]error{keys, name}, ""},
		{[]error{name, failure("")}, ""},
	} {
		if got := commonKind(errors.Join(c.stores...)); got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
