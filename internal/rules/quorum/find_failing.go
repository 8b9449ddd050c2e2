package quorum

import (
	"cmp"
	"fmt"
)

func (b DataBackup) describeFailing() string {
	problem := fmt.Sprintf("the tasks of service %s on %s keep failing", b.Service, b.Hostname)
	if !b.FailsSinceBackup {
		problem += ", and its newest data backup was made meanwhile"
	}
	cause := cmp.Or(b.FailingCause, "For the cause, see `docker service logs "+b.Service+"`")
	return fmt.Sprintf("%s. %s. %s", problem, cause, b.FailingRemedy)
}
