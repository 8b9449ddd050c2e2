package cli

import (
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/pkg/delta"
)

// noon returns a time in a zone other than UTC.
func noon() time.Time {
	return time.Date(2026, 11, 21, 12, 0, 0, 0, time.FixedZone("", 3600))
}

func TestParsePointInTime(t *testing.T) {
	for text, want := range map[string]delta.PointInTime{
		"2026-11-21T11:00:59Z": {Time: noon().Add(59 * time.Second).UTC()},
		"17":                   {Index: 17},
		"90m":                  {Time: noon().Add(-90 * time.Minute)},
	} {
		got, err := parsePointInTime(text, noon())
		if err != nil || got != want {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"0", "-1", "1.5", "soon", "18446744073709551616", "2026-11-21T11:01:01Z"} {
		if got, err := parsePointInTime(text, noon()); err == nil || exitCode(err) != exitUsage {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

// TestFlagsUseSharedParsers fails for a flag that pflag's own duration parser reads.
func TestFlagsUseSharedParsers(t *testing.T) {
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "duration" {
				return
			}
			for text, want := range map[string]string{"1d12h": "36h0m0s", "-1.5s": "-1.5s"} {
				if err := f.Value.Set(text); err != nil || f.Value.String() != want {
					t.Errorf("%s --%s %s: %s, %v", c.CommandPath(), f.Name, text, f.Value, err)
				}
			}
		})
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(Command())
}
