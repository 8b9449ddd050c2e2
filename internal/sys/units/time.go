package units

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Time is human-readable, to the second: "2026-11-21 14:02:30 UTC".
func Time(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

// Timestamp is RFC 3339 in UTC, to the second: "2026-11-21T14:02:30Z".
func Timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// ZonedTime is Time in the zone of t: "2026-11-21 15:02:30 +0100". Unlike an abbreviation, an
// offset means the same on every host.
func ZonedTime(t time.Time) string { return inZone(t, time.DateTime) }

// ExactTime is ZonedTime with the fraction of the second, if there is one.
func ExactTime(t time.Time) string { return inZone(t, time.DateTime+".999999999") }

func inZone(t time.Time, layout string) string {
	if _, offset := t.Zone(); offset == 0 {
		return t.Format(layout) + " UTC"
	}
	return t.Format(layout + " -0700")
}

var (
	// Go accepts a fraction after the seconds of any layout.
	timeLayouts = []string{
		"2006-01-02 15:04:05", "2006-01-02T15:04:05", "2006-01-02 15:04", "2006-01-02T15:04", "2006-01-02",
		"20060102T150405", "20060102T1504", "20060102",
		"Mon 2006-01-02 15:04:05", "Mon Jan _2 15:04:05 2006", "Mon, _2 Jan 2006 15:04:05",
	}
	offsetLayouts = []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z07"}

	unixSeconds  = regexp.MustCompile(`^(\d{10})(?:\.(\d{1,9}))?$`)
	snapshotName = regexp.MustCompile(`/(\d{8}T\d{6}\.\d{3}Z)(\.[\w.]+)?$`)
	monthsAgo    = regexp.MustCompile(`^(\d{1,3}) months?$`)
	// Go adds the zone's name, and sometimes its monotonic clock, after the offset.
	afterOffset = regexp.MustCompile(`( [+-]\d{4}) (?:[A-Z]+|[+-]\d+)(?: M=\S+)?$`)
	// The name of the zone comes last, or before the year as in the output of date(1).
	zoneName = regexp.MustCompile(`^(.*\d) ?([A-Z]{3,5})( \d{4})?$`)

	dockerAges = map[string]string{"less than a second": "0s", "about a minute": "1m", "about an hour": "1h"}
)

// ErrNotTime is returned by ParseTime for text in an unsupported format.
var ErrNotTime = errors.New("is not a time")

// ParseTime reads a time as swarmdr, Docker, systemd and date(1) print it, the usual forms of ISO 8601,
// Unix seconds, the name of a snapshot, "now", or a duration before now, with or without "ago".
// A time without a zone is in the zone of now.
func ParseTime(text string, now time.Time) (time.Time, error) {
	plain := strings.Join(strings.Fields(text), " ")
	if m := snapshotName.FindStringSubmatch(plain); m != nil {
		plain = m[1]
	}
	if m := unixSeconds.FindStringSubmatch(plain); m != nil {
		seconds, _ := strconv.ParseInt(m[1], 10, 64)
		return time.Unix(seconds, multiply("0."+m[2], 1e9).Int64()).In(now.Location()), nil
	}
	if ago, ok := parseAge(plain); ok {
		return now.Add(-ago), nil
	}
	plain = afterOffset.ReplaceAllString(strings.ToUpper(plain), "$1")
	if m := zoneName.FindStringSubmatch(plain); m != nil {
		if wall, ok := parseLayouts(m[1]+m[3], []string{""}, time.UTC); ok {
			return inNamedZone(text, wall, m[2], now.Location())
		}
	} else if t, ok := parseLayouts(plain, append([]string{""}, offsetLayouts...), now.Location()); ok {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%q %w: use 2026-11-21T14:02:00Z, \"2026-11-21 14:02\", a snapshot name, or an age such as 90m", text, ErrNotTime)
}

func parseAge(text string) (time.Duration, bool) {
	if strings.EqualFold(text, "now") {
		return 0, true
	}
	text, ago := strings.CutSuffix(text, " ago")
	if m := monthsAgo.FindStringSubmatch(text); ago && m != nil {
		months, _ := strconv.Atoi(m[1])
		return time.Duration(months) * 30 * Day, true // as Docker counts them
	}
	if exact, ok := dockerAges[strings.ToLower(text)]; ok {
		text = exact
	}
	d, err := ParseDuration(text)
	return d, err == nil
}

func parseLayouts(text string, zones []string, local *time.Location) (time.Time, bool) {
	for _, layout := range timeLayouts {
		for _, zone := range zones {
			if t, err := time.ParseInLocation(layout+zone, text, local); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// inNamedZone accepts only UTC and the abbreviations of the local zone, because others are ambiguous.
func inNamedZone(text string, wall time.Time, name string, local *time.Location) (time.Time, error) {
	if name == "UTC" || name == "GMT" {
		return wall, nil
	}
	for _, months := range []int{0, -6, 6, -3, 3} {
		if known, offset := wall.AddDate(0, months, 0).In(local).Zone(); strings.EqualFold(known, name) {
			return wall.Add(-time.Duration(offset) * time.Second).In(local), nil
		}
	}
	return time.Time{}, fmt.Errorf("%q: %s is not this host's time zone: use UTC, or an offset such as +01:00", text, name)
}
