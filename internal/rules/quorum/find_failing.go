package quorum

import "fmt"

func (b DataBackup) describeFailing() string {
	problem := fmt.Sprintf("the tasks of service %s on %s keep failing", b.Service, b.Hostname)
	if !b.FailsSinceBackup {
		problem += ", and its newest data backup was made meanwhile"
	}
	return fmt.Sprintf("%s. For the cause, see `docker service logs %s`. %s", problem, b.Service, b.FailingRemedy)
}
