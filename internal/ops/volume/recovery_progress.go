package volume

import (
	"fmt"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

const (
	progressInterval = 10 * time.Second
	// With more than maxDetailed services, only a slow batch reports its routine steps.
	maxDetailed = 10
	slowBatch   = 30 * time.Second
	// stepOverhead is the download that takes about as long as a step without data, in bytes.
	stepOverhead = 50e6
)

// batchProgress reports how far the batches of a recovery are. It may be used concurrently.
type batchProgress struct {
	report func(string)
	total  workAmount
	begun  time.Time

	mutex           sync.Mutex
	ended, restored workAmount
	reported        time.Time
}

type workAmount struct {
	services, steps int
	bytes           int64
}

func (a *workAmount) add(b *batch) {
	a.services += len(groupBy(b.steps(), serviceOf))
	a.steps += len(b.steps())
	a.bytes += b.bytes
}

func (a *workAmount) effort() float64 { return float64(a.bytes) + stepOverhead*float64(a.steps) }

func newBatchProgress(all []*batch, report func(string)) *batchProgress {
	p := &batchProgress{report: report, begun: time.Now(), reported: time.Now()}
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

func (p *batchProgress) end(b *batch) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.ended.add(b)
	if errorOf(b.steps()) == nil {
		p.restored.add(b)
	}
	left := p.total.services - p.ended.services
	rest := time.Duration(float64(time.Since(p.begun)) * (p.total.effort()/p.ended.effort() - 1))
	precedesWait := left <= maxPerNode && rest > slowBatch
	if left == 0 || (time.Since(p.reported) < progressInterval && !precedesWait) {
		return
	}
	p.reported = time.Now()
	p.report(fmt.Sprintf("%d of %d services are restored (%s of %s). The rest takes about %s.",
		p.restored.services, p.total.services, units.Size(p.restored.bytes), units.Size(p.total.bytes), units.DescribeAge(max(rest, time.Second))))
}
