package health

import (
	"testing"
	"time"
)

func TestCache(t *testing.T) {
	f, n := &Cache[int]{}, 0
	load := func() (int, error) { n++; return n, nil }
	for _, test := range []struct {
		age  time.Duration
		want int
	}{{time.Hour, 1}, {time.Hour, 1}, {0, 2}, {time.Hour, 2}} {
		if got, err := f.Get(test.age, load); got != test.want || err != nil {
			t.Errorf("age %v: %d, %v; want %d", test.age, got, err, test.want)
		}
	}
}
