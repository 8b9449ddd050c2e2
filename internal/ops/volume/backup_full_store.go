package volume

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// ErrStoreFull means that a store has refused an upload for lack of space.
var ErrStoreFull = errors.New("the store is full")

// fullStorePattern matches a failed upload of data or of its record, with the words of file systems and S3 servers.
// A word within a path does not count, because it may be the name of a service.
var fullStorePattern = regexp.MustCompile(`(?i)(restic backup: .*(Save\(|unable to save|Write|PutObject)|: put \S+:).*` +
	`[ (]\w*(no space left|quota|minimum free drive|insufficient storage|storage full)`)

// explainFullStore puts the cause before the store's words in the error of each job that has met a full store.
// That job need not be the one whose data has grown.
func explainFullStore(jobs []*job) {
	growth := describeGrowth(jobs)
	for _, j := range jobs {
		if j.err != nil && fullStorePattern.MatchString(j.err.Error()) {
			j.err = fmt.Errorf("%w%s. Enlarge the store, or delete or exclude the files that need no backup. The cause is: %w", ErrStoreFull, growth, j.err)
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
			clause = fmt.Sprintf(", and the data of %s has grown by at least %s", describe(j.Service, j.Hostname), units.Size(growth))
		}
	}
	return clause
}
