package schedule_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
)

// field is a field of a cron line, as text and as the values it matches.
type field struct {
	text string
	in   []int
}

func drawField(t *rapid.T, name string, low, high int) field {
	switch rapid.IntRange(0, 3).Draw(t, name+" form") {
	case 0:
		step := rapid.IntRange(1, high/2).Draw(t, name+" step")
		f := field{text: fmt.Sprintf("*/%d", step)}
		for i := low; i <= high; i += step {
			f.in = append(f.in, i)
		}
		return f
	case 1:
		f := field{text: "*"}
		for i := low; i <= high; i++ {
			f.in = append(f.in, i)
		}
		return f
	}
	in := rapid.SliceOfNDistinct(rapid.IntRange(low, high), 1, 4, rapid.ID[int]).Draw(t, name)
	return field{strings.Trim(strings.ReplaceAll(fmt.Sprint(in), " ", ","), "[]"), in}
}

// TestLineProperties compares Next with a simple version that checks every minute,
// around clock changes.
func TestLineProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		minute, hour, day := drawField(t, "minute", 0, 59), drawField(t, "hour", 0, 23), drawField(t, "weekday", 0, 6)
		zone := rapid.SampledFrom([]string{"Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "America/Sao_Paulo", "Antarctica/Troll", "UTC"}).Draw(t, "zone")
		loc, err := time.LoadLocation(zone)
		if err != nil {
			t.Fatal(err)
		}
		begin := drawTime(t, loc)
		line := drawnLine(t, fmt.Sprintf("%s %s * * %s", minute.text, hour.text, day.text), zone)
		fits := func(wall time.Time) bool {
			return slices.Contains(minute.in, wall.Minute()) && slices.Contains(hour.in, wall.Hour()) && slices.Contains(day.in, int(wall.Weekday()))
		}
		want := naiveSlots(begin, begin.Add(48*time.Hour), loc, fits, len(hour.in) == 24)
		at := begin
		for _, slot := range want {
			if at = line.Next(at); !at.Equal(slot) {
				t.Fatalf("%s: got %s, want %s", line, at, slot)
			}
		}
		if at = line.Next(at); !at.After(begin.Add(48 * time.Hour)) {
			t.Fatalf("%s: got %s, want none in the span", line, at)
		}
	})
}

// drawTime usually draws times within some hours of a clock change.
func drawTime(t *rapid.T, loc *time.Location) time.Time {
	at := time.Date(rapid.IntRange(2015, 2027).Draw(t, "year"), time.Month(rapid.IntRange(1, 12).Draw(t, "month")), 5, 0, 0, 0, 0, loc)
	if _, change := at.ZoneBounds(); !change.IsZero() && change.Before(at.AddDate(1, 0, 0)) {
		at = change
	}
	return at.Add(-time.Duration(rapid.IntRange(-3*60, 40*60).Draw(t, "minutes before")) * time.Minute).In(loc)
}

// naiveSlots returns the slots after begin, up to end.
func naiveSlots(begin, end time.Time, loc *time.Location, fits func(time.Time) bool, hourly bool) []time.Time {
	seen, slots := map[time.Time]bool{}, []time.Time{}
	before := time.Time{}
	for at := begin.Add(-72 * time.Hour); !at.After(end); at = at.Add(time.Minute) {
		local := at.In(loc)
		wall := time.Date(local.Year(), local.Month(), local.Day(), local.Hour(), local.Minute(), 0, 0, time.UTC)
		comes := fits(wall) && (hourly || !seen[wall])
		for gone := before.Add(time.Minute); !before.IsZero() && gone.Before(wall); gone = gone.Add(time.Minute) {
			comes = comes || fits(gone)
		}
		if comes && at.After(begin) {
			slots = append(slots, at)
		}
		seen[wall], before = true, wall
	}
	return slots
}

func drawnLine(t *rapid.T, spec, zone string) *schedule.Line {
	line, err := schedule.Parse(spec, zone)
	if err != nil {
		t.Fatal(err)
	}
	return line
}
