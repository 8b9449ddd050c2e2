package cli

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/delta"
)

const pointInTimeHelp = `INDEX|TIME is an index of the log, or a time: 2026-11-21T14:02:00Z,
"2026-11-21 14:02:30", "2026-11-21 14:02" or 2026-11-21 (in this host's time zone
unless you give one), or 90m or 20d for that long ago. A time means the last entry
written by then, according to its leader's clock.`

// parsePointInTime reads INDEX|TIME. The empty text is the end of the log.
func parsePointInTime(text string, now time.Time) (delta.PointInTime, error) {
	if text == "" {
		return delta.PointInTime{}, nil
	}
	if index, err := strconv.ParseUint(text, 10, 64); err == nil {
		if index == 0 {
			return delta.PointInTime{}, usagef("index 0: the first is 1")
		}
		return delta.PointInTime{Index: index}, nil
	}
	at, err := parseTime(text, now)
	if err != nil {
		return delta.PointInTime{}, usagef("%q is neither an index nor a time: want 17, 2026-11-21T14:02:00Z, \"2026-11-21 14:02\" or 90m", text)
	}
	return delta.PointInTime{Time: at}, nil
}

// parseTime reads a time in RFC 3339, a time or day in this host's zone, or a duration
// before now.
func parseTime(text string, now time.Time) (time.Time, error) {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	for _, layout := range []string{time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, nil
		}
	}
	if ago, err := units.ParseDuration(text); err == nil {
		return now.Add(-ago), nil
	}
	return time.Time{}, fmt.Errorf("%q is not a time: want 2026-11-21T14:02:00Z, \"2026-11-21 14:02\", 2026-11-21 or 90m", text)
}

// durationValue is a flag that units.ParseSignedDuration reads.
type durationValue time.Duration

func durationVar(f *pflag.FlagSet, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	f.Var((*durationValue)(p), name, usage)
}

func (d *durationValue) Type() string { return "duration" }

func (d *durationValue) Set(text string) error {
	value, err := units.ParseSignedDuration(text)
	*d = durationValue(value)
	return err
}

func (d *durationValue) String() string {
	if *d == 0 {
		return "0" // the help omits this default
	}
	return time.Duration(*d).String()
}
