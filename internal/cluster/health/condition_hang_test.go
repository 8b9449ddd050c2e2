package health

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

// A function stands in for the disk, because a frozen file system can stop the whole machine.
func TestHangingDiskStopsNoCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var probes atomic.Int64
		answers := make(chan error)
		probe := func(string) error { probes.Add(1); return <-answers }
		for range 3 {
			if err := promptly(dir, probe); err != nil {
				t.Errorf("a disk that hangs has the error %v", err)
			}
		}
		if probes.Load() != 1 {
			t.Errorf("%d probes hang", probes.Load())
		}

		go func() { answers <- unix.EIO; answers <- unix.EIO }()
		synctest.Wait()
		if promptly(dir, probe) == nil {
			t.Error("the error of the disk is lost")
		}
	})
}
