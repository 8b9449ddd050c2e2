package backup

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBatches(t *testing.T) {
	for name, c := range map[string]struct {
		jobs     int
		interval time.Duration
		want     int
	}{
		"short jobs share one check":           {100, 2 * time.Second, 100},
		"a slow job delays no other":           {3, batchDelay + time.Second, 1},
		"a long run records its first backups": {100, 28 * time.Second, 1 + int(maxBatchWait/(28*time.Second))},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				copied := make(chan *job, c.jobs)
				for i := range c.jobs {
					defer time.AfterFunc(time.Duration(i)*c.interval, func() { copied <- &job{} }).Stop()
				}
				if got := len(nextBatch(copied, c.jobs, batchDelay)); got != c.want {
					t.Errorf("the first batch has %d jobs, want %d", got, c.want)
				}
			})
		})
	}
}
