package health

import (
	"context"
	"errors"
	"testing"
	"time"
)

// A real disk cannot be made to hang here, so the endless write is a fake.
func TestFsyncOfADiskThatHangs(t *testing.T) {
	p := fsyncProbe{begin: time.Now().Add(-time.Minute), running: make(chan timing, 1)}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	fastest, slowest, err := p.run(ctx, t.TempDir(), t.TempDir())
	if err != nil || fastest < time.Minute || slowest != fastest {
		t.Errorf("%v %v %v", fastest, slowest, err)
	}
	p.running <- timing{fastest: 2 * time.Minute, slowest: 2 * time.Minute}
	if fastest, _, _ := p.run(t.Context(), t.TempDir(), t.TempDir()); fastest != 2*time.Minute {
		t.Errorf("%v", fastest)
	}
	if fastest, slowest, err = p.run(t.Context(), t.TempDir(), t.TempDir()); err != nil || fastest <= 0 || fastest > slowest {
		t.Errorf("after it came back: %v %v %v", fastest, slowest, err)
	}
}

func TestFsyncOnAnotherFileSystem(t *testing.T) {
	var p fsyncProbe
	if _, _, err := p.run(t.Context(), "/proc", t.TempDir()); !errors.Is(err, errOtherFileSystem) {
		t.Errorf("%v", err)
	}
}

func TestSkewIsALowerBound(t *testing.T) {
	begin := time.Now()
	end := begin.Add(time.Second)
	for at, want := range map[time.Time]time.Duration{
		begin: 0, end: 0, begin.Add(-time.Minute): -time.Minute, end.Add(time.Minute): time.Minute, {}: 0,
	} {
		if got := skew(at, begin, end); got != want {
			t.Errorf("%v: %v, want %v", at.Sub(begin), got, want)
		}
	}
}

func TestOneFastCheckEndsASlowPeriod(t *testing.T) {
	var p fsyncProbe
	want := []time.Duration{0, time.Second, 0, 0, time.Second}
	for i, isSlow := range []bool{true, true, false, true, true} {
		if got := p.slowFor(isSlow, time.Unix(int64(i), 0)); got != want[i] {
			t.Errorf("check %d: slow for %v, want %v", i, got, want[i])
		}
	}
}
