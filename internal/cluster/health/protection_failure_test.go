package health

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

func TestRemedyOfAFailedBackup(t *testing.T) {
	const minIO = "the threshold is reached. Please delete a few objects to proceed"
	for kind, want := range map[errkind.Kind]string{
		errkind.DiskFull:       "Free disk space on w1",
		errkind.StoreFull:      "Enlarge the store",
		errkind.KeysRejected:   "On each node that has these keys, save the bucket's current keys in FILE",
		errkind.CapReached:     "To fix that, raise the account's cap",
		errkind.NameUnresolved: "To fix that, check DNS",
	} {
		problem, steps := explainFailure(workload.Failure{Error: minIO + ".", Kind: kind, Hostname: "w1"}, backUp.With("db"))
		if problem != minIO || !strings.HasPrefix(steps.String(), want) || !strings.HasSuffix(steps.String(), "Then run `swarmdr volume backup db`") {
			t.Errorf("%s: the problem is %q, and the remedy %q", kind, problem, steps)
		}
	}
}
