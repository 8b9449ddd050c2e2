package health

import (
	"context"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestUnlistedServicesAreAWarning(t *testing.T) {
	for _, err := range []error{context.DeadlineExceeded, errNoAPI} {
		r := Report{Quorum: Quorum{Status: "ok"}, servicesErr: err}
		if all := r.Problems(); len(all) != 1 || all[0].Status != quorum.StatusWarning {
			t.Errorf("%v: %+v", err, all)
		}
	}
}
