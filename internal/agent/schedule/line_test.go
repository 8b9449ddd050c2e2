package schedule_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
)

func TestLine(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T, input string) string {
		if spec, ok := strings.CutPrefix(input, "refuse "); ok {
			spec, zone, _ := strings.Cut(spec, " in ")
			_, err := schedule.Parse(spec, zone)
			return fmt.Sprint(err)
		}
		return slots(t, input)
	})
}

// slots evaluates "LINE in ZONE after TIME, N slots".
func slots(t *testing.T, input string) string {
	spec, rest, _ := strings.Cut(input, " in ")
	zone, rest, _ := strings.Cut(rest, " after ")
	begin, count, _ := strings.Cut(rest, ", ")
	at, err := time.Parse("2006-01-02 15:04 -0700", begin)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	if _, err := fmt.Sscanf(count, "%d slots", &n); err != nil {
		t.Fatal(err)
	}
	line, out := parse(t, spec, zone), ""
	for range n {
		at = line.Next(at)
		out += at.Format("Mon 2006-01-02 15:04 -0700\n")
	}
	return out
}

func parse(t testing.TB, spec, zone string) *schedule.Line {
	t.Helper()
	line, err := schedule.Parse(spec, zone)
	if err != nil {
		t.Fatal(err)
	}
	return line
}

func TestMissed(t *testing.T) {
	line := parse(t, "30 2 * * *", "Europe/Berlin")
	slot := time.Date(2026, 3, 27, 2, 30, 0, 0, time.FixedZone("", 3600))
	for after, want := range map[time.Duration]int{0: 0, 24*time.Hour - 1: 0, 24 * time.Hour: 1, 10 * 24 * time.Hour: 10, -time.Hour: 0} {
		if got := line.Missed(slot, slot.Add(after)); got != want {
			t.Errorf("after %s: %d missed, want %d", after, got, want)
		}
	}
	if got := parse(t, "@every 1s", "").Missed(time.Unix(0, 0), slot); got != schedule.MaxMissed {
		t.Errorf("counted %d of billions", got)
	}
}

func TestGaps(t *testing.T) {
	for _, c := range []struct {
		spec, zone        string
		shortest, longest time.Duration
	}{
		{"*/15 * * * *", "UTC", 15 * time.Minute, 15 * time.Minute},
		{"0 3 * * *", "Europe/Berlin", 23 * time.Hour, 25 * time.Hour},
		{"0 9 * * 1-5", "UTC", 24 * time.Hour, 72 * time.Hour},
		{"@every 90s", "", 90 * time.Second, 90 * time.Second},
	} {
		shortest, longest := parse(t, c.spec, c.zone).Gaps(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
		if shortest != c.shortest || longest != c.longest {
			t.Errorf("%s: %s to %s", c.spec, shortest, longest)
		}
	}
}

// FuzzParse checks that no text causes a panic, and that slots increase.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"0 3 * * *", "@daily", "TZ=", "CRON_TZ=x", "@every 5s", "*/5,7-9 1-2/3 * JAN sun", ", * * * *", "@every 1000000h"} {
		f.Add(seed, "Europe/Berlin", int64(1774735200))
		f.Add(seed, "America/Sao_Paulo", int64(4007836800)) // the end of a leap year
	}
	f.Fuzz(func(t *testing.T, spec, zone string, begin int64) {
		line, err := schedule.Parse(spec, zone)
		if err != nil {
			return
		}
		at := time.Unix(begin%1e11, 0)
		for range 50 {
			next := line.Next(at)
			if next.IsZero() {
				return
			}
			if !next.After(at) {
				t.Fatalf("%q in %q: %s after %s", spec, zone, next, at)
			}
			at = next
		}
	})
}
