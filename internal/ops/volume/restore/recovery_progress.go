package restore

import (
	"fmt"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const (
	progressInterval = 10 * time.Second
	// With more than maxDetailed services, only a slow batch reports its routine steps.
	maxDetailed = 10
	slowBatch   = 30 * time.Second
)

// batchProgress reports how far the batches of a recovery are. It may be used concurrently.
type batchProgress struct {
	report func(string)
	total  workAmount

	mutex           sync.Mutex
	ended, restored workAmount
	reported        time.Time
}

type workAmount struct {
	services     int
	files, bytes int64
}

func (a *workAmount) add(b *batch) {
	a.services += len(groupBy(b.steps(), serviceOf))
	a.files += b.files
	a.bytes += b.bytes
}

func newBatchProgress(all []*batch, report func(string)) *batchProgress {
	p := &batchProgress{report: report, reported: time.Now()}
	for _, b := range all {
		p.total.add(b)
	}
	return p
}

func (p *batchProgress) begin(b *batch) {
	begun := time.Now()
	for _, step := range b.steps() {
		step.isQuiet = func() bool { return p.total.services > maxDetailed && time.Since(begun) < slowBatch }
	}
}

func (s *Step) reportRoutine(text string) {
	if s.isQuiet == nil || !s.isQuiet() {
		s.report(text)
	}
}

func (s *Step) reportFromNode(text string) {
	if node.IsRoutineStep(text) {
		s.reportRoutine(text)
	} else {
		s.report(text)
	}
}

// end gives no estimate, because the batches that are done say little about the time that small files or a dump will take.
func (p *batchProgress) end(b *batch) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.ended.add(b)
	if errorOf(b.steps()) == nil {
		p.restored.add(b)
	}
	left := p.total.services - p.ended.services
	precedesWait := left <= maxPerNode && p.total.services > maxDetailed
	if left == 0 || (time.Since(p.reported) < progressInterval && !precedesWait) {
		return
	}
	p.reported = time.Now()
	amount := units.Size(p.restored.bytes) + " of " + units.Size(p.total.bytes)
	if p.total.files > 0 {
		amount += fmt.Sprintf(", and %d of %s", p.restored.files, words.Count(p.total.files, "file", "files"))
	}
	p.report(fmt.Sprintf("%d of %d services are restored (%s).", p.restored.services, p.total.services, amount))
}
