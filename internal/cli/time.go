package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const timeHelp = `TIME is a time as swarmdr or docker prints it, or in ISO 8601: 2026-11-21T14:02:00Z,
"2026-11-21 14:02:30 UTC", "2026-11-21 14:02" or 2026-11-21 (in this host's time zone
unless you give one). It can also be the name of a snapshot or a point, or 90m, 1d12h or
2w for that long ago. swarmdr prints the time that it understood, and refuses one in
the future.`

const pointInTimeHelp = `INDEX|TIME is an index of the log, or a time.
` + timeHelp + `
A time means the last entry written by then, according to its leader's clock. A
removal has no timestamp, so it counts only if it is known to precede that time.`

// maxAhead is how far the clock that a time was read from may be ahead of this host's.
const maxAhead = time.Minute

var errFuture = errors.New("is in the future")

// parseTime refuses a time in the future.
func parseTime(text string, now time.Time) (time.Time, error) {
	t, err := units.ParseTime(text, now.Truncate(time.Microsecond))
	if err == nil && t.Sub(now) > maxAhead {
		return t, fmt.Errorf("%s %w: it is now %s. Check the time zone and this host's clock", describeTime(t), errFuture, units.ZonedTime(now))
	}
	return t, err
}

// parsePointInTime reads INDEX|TIME.
func parsePointInTime(text string, now time.Time) (delta.PointInTime, error) {
	if index, err := strconv.ParseUint(text, 10, 64); err == nil {
		if index == 0 {
			return delta.PointInTime{}, usagef("index 0 is invalid: indexes start at 1")
		}
		return delta.PointInTime{Index: index}, nil
	}
	at, err := parseTime(text, now)
	if errors.Is(err, units.ErrNotTime) {
		err = fmt.Errorf("%q is neither an index nor a time: expected 17, 2026-11-21T14:02:00Z, \"2026-11-21 14:02\" or 90m", text)
	}
	if err != nil {
		return delta.PointInTime{}, host.UsageError{Err: err}
	}
	return delta.PointInTime{Time: at}, nil
}

// describeTime uses this host's zone, and adds UTC if that differs.
func describeTime(t time.Time) string {
	local := units.ExactTime(t.Local())
	utc := units.ExactTime(t.UTC())
	if local == utc {
		return utc
	}
	return local + " (" + utc + ")"
}

// pointValue is a flag that takes INDEX|TIME. The empty text is the end of the log.
type pointValue struct {
	delta.PointInTime
	text string
	// notTime is set until the text is found as the name of a point.
	notTime error
	isPoint bool
}

func (p *pointValue) Type() string   { return "string" }
func (p *pointValue) String() string { return p.text }

func (p *pointValue) Set(text string) (err error) {
	*p = (pointValue{text: text})
	if text != "" {
		p.PointInTime, err = parsePointInTime(text, time.Now())
	}
	return p.deferToPoints(err)
}

// deferToPoints accepts a name that only the stores can explain. Until then, its time precedes every backup.
func (p *pointValue) deferToPoints(err error) error {
	if _, asTime := units.ParseTime(p.text, time.Now()); !errors.Is(asTime, units.ErrNotTime) || !snapshot.IsPointName(p.text) {
		return err
	}
	p.notTime = err
	p.Time = time.Unix(0, 0)
	return nil
}

func (p *pointValue) point() *pointValue { return p }

// namedPoints returns the values that await findPoints, by the names of their flags.
func namedPoints(c *cobra.Command) map[string]*pointValue {
	named := map[string]*pointValue{}
	c.Flags().Visit(func(f *pflag.Flag) {
		if v, ok := f.Value.(interface{ point() *pointValue }); ok && v.point().notTime != nil {
			named[f.Name] = v.point()
		}
	})
	return named
}

// findPoints gives each flag with the name of a point the time of its snapshot.
func findPoints(ctx context.Context, s *terminal.Streams, h *host.Host, c *cobra.Command) error {
	cluster, _ := c.Flags().GetString("cluster") // not every command has it
	for flag, p := range namedPoints(c) {
		name, err := h.FindPoint(ctx, p.text, cluster)
		if name == "" && err != nil {
			return fmt.Errorf("--%s %s is no time, and no point of that name was found: %w", flag, p.text, err)
		}
		if name == "" {
			return usagef("--%s: %v. No point has that name either", flag, p.notTime)
		}
		p.notTime = nil
		p.isPoint = true
		p.Time = name.Time()
		fmt.Fprintf(s.Err, "--%s is the point %s, of %s.\n", flag, p.text, describeTime(p.Time))
	}
	return nil
}

// pin replaces the text with the time that it means now. In a printed command, "90m" would mean a later one.
// A name that awaits findPoints stays.
func (p *pointValue) pin() {
	if !p.Time.IsZero() && p.notTime == nil {
		p.text = p.PointInTime.String()
	}
}

// timeValue is a flag that takes a TIME.
type timeValue struct{ pointValue }

func (p *timeValue) Set(text string) (err error) {
	p.pointValue = (pointValue{text: text})
	if text != "" {
		p.Time, err = parseTime(text, time.Now())
	}
	return p.deferToPoints(err)
}

// printTimes prints how the times in the flags were understood.
func printTimes(w io.Writer, c *cobra.Command) {
	named := namedPoints(c)
	c.Flags().Visit(func(f *pflag.Flag) {
		if named[f.Name] != nil {
			return
		}
		switch v := f.Value.(type) {
		case *pointValue:
			printPoint(w, "--"+f.Name, v.PointInTime)
		case *timeValue:
			if v.text != "" {
				fmt.Fprintf(w, "--%s is %s.\n", f.Name, describeTime(v.Time))
			}
		}
	})
}

func printPoint(w io.Writer, name string, p delta.PointInTime) {
	if !p.Time.IsZero() {
		fmt.Fprintf(w, "%s is %s. A removal counts only if it is known to precede that time.\n", name, describeTime(p.Time))
	}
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
