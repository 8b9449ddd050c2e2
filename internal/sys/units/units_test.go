package units_test

import (
	"math"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "0d": 0, "-0d": 0, "+3d": 72 * time.Hour, "030d": 720 * time.Hour, "36600d": 36600 * units.Day,
		"90m": 90 * time.Minute, "30m1h": 90 * time.Minute, ".5h": 30 * time.Minute, "250µs": 250 * time.Microsecond,
		"1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "2w": 336 * time.Hour, "1y": 8760 * time.Hour, "1d30m": 1470 * time.Minute,
		"6 minutes": 6 * time.Minute, "1 day, 2 Hours and 1 sec": 26*time.Hour + time.Second, " 3.8 s ": 3800 * time.Millisecond,
	} {
		if got, err := units.ParseDuration(text); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "units", "d": "units", "17": "units", "1d12": "units", "1x": "units", "1,5h": "units", "1e3s": "units", "--1s": "units",
		"-1d": "negative", "-5m": "negative", "99999999d": "292 years", "200y200y": "292 years",
		"6M": "months", "6mo": "months", "6 months": "months", "1y6m": "months", "2m15d": "months", "2y5m7d3h": "months",
	} {
		if got, err := units.ParseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %s, %v; want an error with %q", text, got, err, want)
		}
	}
}

func TestParseSize(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "-0": 0, "+7": 7, "010": 10, "1KiB": 1024, "3 MiB": 3 << 20, "4294967296GiB": 1 << 62,
		"10MB": 1e7, "10mb": 1e7, "1.5GiB": 3 << 29, "1.5 kB": 1500, "2TB": 2e12, "10M": 10 << 20, "12 bytes": 12,
	} {
		if got, err := units.ParseSize(text); err != nil || got != want {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "MB", "-1", "1.5", "1,5GB", "10Mb", "10Mbit", "1e6", "4294967297GiB", "1MB1kB"} {
		if got, err := units.ParseSize(text); err == nil {
			t.Errorf("%q: %d", text, got)
		}
	}
}

func zone(t *testing.T, name string) *time.Location {
	loc, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return loc
}

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, zone(t, "Europe/Berlin"))
	for want, texts := range map[string][]string{
		"2026-11-21T14:02:00Z": {
			"2026-11-21T14:02:00Z", "2026-11-21t14:02:00z", "2026-11-21T14:02Z", "2026-11-21 14:02:00Z", "20261121T140200Z", "20261121T1402Z",
			"2026-11-21T15:02:00", "2026-11-21T15:02", "2026-11-21 15:02", " 2026-11-21  15:02:00 ",
			"2026-11-21T16:02:00+02:00", "2026-11-21T16:02:00+0200", "2026-11-21T16:02+02", "2026-11-21 09:02:00 -05:00",
			"2026-11-21 14:02:00 UTC", "2026-11-21 14:02 UTC", "2026-11-21 15:02:00 CET", "2026-11-21 16:02:00 CEST",
			"2026-11-21 14:02:00 +0000 UTC", "2026-11-21 09:02:00 -0500 EST", "2026-11-21 17:02:00 +0300 +03",
			"Sat Nov 21 15:02:00 2026", "Sat Nov 21 14:02:00 UTC 2026", "Sat 2026-11-21 15:02:00 CET", "Sat, 21 Nov 2026 14:02:00 GMT",
			"1795269720",
		},
		"2026-11-21T14:02:00.25Z": {
			"2026-11-21T16:02:00.25+02:00", "2026-11-21T14:02:00,25Z", "2026-11-21 15:02:00.25", "1795269720.25",
			"2026-11-21 14:02:00.25 +0000 utc", "2026-11-21 14:02:00.25 +0000 UTC m=+0.001",
			"20261121T140200.250Z", "cluster/node/20261121T140200.250Z", "/backups/cluster/node/20261121T140200.250Z.tar.zst.age",
		},
		"2026-11-20T23:00:00Z": {"2026-11-21", "20261121", "12h"},
		"2026-11-21T10:00:00Z": {"60m", "1 h ago", "60 minutes ago", "About an hour ago"},
		"2026-11-21T11:00:00Z": {"now", "0s", "Less than a second ago"},
		"2026-09-22T11:00:00Z": {"60d", "2 months ago", "8w4d"},
		// The hour that occurs twice.
		"2026-10-25T00:30:00Z": {"2026-10-25 02:30 CEST"},
		"2026-10-25T01:30:00Z": {"2026-10-25 02:30 CET"},
	} {
		for _, text := range texts {
			if got, err := units.ParseTime(text, now); err != nil || got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q: %v, %v; want %s", text, got.UTC(), err, want)
			}
		}
	}
	for _, text := range []string{"", "yesterday", "14:02", "2026-13-01", "11/12/2026", "-90m", "17", "1x", "6M", "2 months", "2026-11-21 14:02 EST", "2026-11-21 2:02 PM"} {
		if got, err := units.ParseTime(text, now); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestWords(t *testing.T) {
	for got, want := range map[string]string{
		units.DescribeDuration(6 * time.Minute): "6 minutes",
		units.DescribeDuration(36 * time.Hour):  "1 day 12 hours",
		units.DescribeDuration(0):               "0 seconds",
		units.DescribeSize(10 << 20):            "10 MiB",
		units.DescribeSize(1e7):                 "10 MB",
		units.DescribeSize(1):                   "1 byte",
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// A backup that is dated in the future must not look fresh.
func TestNegativeAge(t *testing.T) {
	for age, want := range map[time.Duration]string{
		-time.Second: "0 s", -time.Minute: "0 s", -61 * time.Second: "-61 s", -3 * time.Hour: "-3 h", math.MinInt64: "-292 years",
	} {
		if got := units.Age(age); got != want {
			t.Errorf("%v: got %q, want %q", age, got, want)
		}
	}
}
