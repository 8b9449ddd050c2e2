package backup

import (
	"fmt"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// fullStoreError explains an error of the kind errkind.StoreFull.
type fullStoreError struct {
	growth string
	cause  error
}

func (e fullStoreError) Error() string {
	return fmt.Sprintf("the store is full%s. %s. The cause is: %v", e.growth, workload.FullStoreAdvice, e.cause)
}

func (e fullStoreError) Unwrap() error { return e.cause }

func (e fullStoreError) withoutAdvice() string {
	return fmt.Sprintf("the store is full%s: %v", e.growth, e.cause)
}

// explainFullStore puts the cause before the store's words in the error of each job that has met a full store.
// That job need not be the one whose data has grown.
func explainFullStore(jobs []*job) {
	growth := describeGrowth(jobs)
	for _, j := range jobs {
		if errkind.Of(j.err) == errkind.StoreFull {
			j.err = fullStoreError{growth, j.err}
		}
	}
}

// describeGrowth returns a clause about the job whose data has grown most since its last backup, or "".
func describeGrowth(jobs []*job) (clause string) {
	most := int64(1 << 20)
	for _, j := range jobs {
		var growth int64
		for _, f := range j.found {
			if len(f.Matched) > 0 { // the size includes the excluded files
				continue
			}
			before, _ := j.item.Backup.Part(f.Data)
			growth += f.Size - before.Size
		}
		if growth > most {
			most = growth
			clause = fmt.Sprintf(", and the data of %s has grown by at least %s", volume.Describe(j.Service, j.Hostname), units.Size(growth))
		}
	}
	return clause
}
