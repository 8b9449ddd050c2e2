package quorum

import "fmt"

func (b DataBackup) describeFailing() string {
	return fmt.Sprintf("the tasks of service %s on %s keep failing, and its newest data backup was made meanwhile. "+
		"For the cause, see `docker service logs %[1]s`. %[3]s", b.Service, b.Hostname, b.FailingRemedy)
}
