package restore

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Each batch takes one second for each of its bytes.
func TestRunInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := func(bytes int64, nodeIDs ...string) *batch { return &batch{bytes: bytes, nodeIDs: nodeIDs} }
		all := []*batch{on(1, "a"), on(2, "a"), on(3, "a"), on(4, "a"), on(5, "a", "b"), on(6, "b"), on(100, "a"), {isLast: true}}
		start := time.Now()
		begun := make([]time.Duration, len(all))
		runInTurn(all, func(b *batch) {
			begun[slices.Index(all, b)] = time.Since(start)
			time.Sleep(time.Duration(b.bytes) * time.Second)
		})
		if got, want := fmt.Sprint(begun), "[0s 0s 0s 0s 1s 0s 2s 1m42s]"; got != want {
			t.Errorf("the batches begin after %s, want %s", got, want)
		}
	})
}

func TestProgressCountsFiles(t *testing.T) {
	all := []*batch{{data: []*Step{{Service: "db"}}, files: 10, bytes: 9e6}, {data: []*Step{{Service: "mail"}}, files: 200000, bytes: 1e6}}
	var got string
	p := newBatchProgress(all, func(text string) { got = text })
	p.reported = time.Time{}
	p.end(all[0])
	if want := "1 of 2 services are restored (9.0 MB of 10.0 MB, and 10 of 200010 files)."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
