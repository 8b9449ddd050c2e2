// Package units parses and prints times, durations and sizes. Every flag, configuration field and
// schedule uses these parsers, and they accept whatever these printers write. It does no I/O.
package units

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// These have fixed lengths, regardless of leap years and daylight saving time.
const (
	Day  = 24 * time.Hour
	Week = 7 * Day
	Year = 365 * Day
)

type durationUnit struct {
	length time.Duration
	word   string
	short  string // separated by spaces
}

var durationUnits = []durationUnit{
	{Year, "year", "y"},
	{Week, "week", "w"},
	{Day, "day", "d"},
	{time.Hour, "hour", "h hr hrs"},
	{time.Minute, "minute", "m min mins"},
	{time.Second, "second", "s sec secs"},
	{time.Millisecond, "millisecond", "ms"},
	{time.Microsecond, "microsecond", "us µs μs"},
	{time.Nanosecond, "nanosecond", "ns"},
}

const number = `(\d+\.?\d*|\.\d+)`

var (
	durationTerm = regexp.MustCompile(`^` + number + `\s*(\pL+)[\s,]*(?:and\s+)?`)
	// In restic, m means months: 1y6m, 2m15d.
	resticMonths = regexp.MustCompile(`\dy\s*\d+m\b|\dm\s*\d+[dwy]|\dy\s*\d+m\d`)

	errDuration = errors.New("use numbers with units, such as 90s, 15m, 1d12h, 2w or 1y")
	errMonths   = errors.New("m means minutes, and months have no unit: use days, such as 180d")
)

// ParseDuration reads "90m", "1d12h", "2w", "1.5y" or "6 minutes". It refuses a negative duration.
func ParseDuration(text string) (time.Duration, error) {
	d, err := ParseSignedDuration(text)
	if d < 0 {
		return 0, fmt.Errorf("duration %q: it must not be negative", text)
	}
	return d, err
}

// ParseSignedDuration is ParseDuration for a value that may be negative.
func ParseSignedDuration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(rest, "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	d, err := sumTerms(rest)
	if err != nil {
		return 0, fmt.Errorf("duration %q: %w", text, err)
	}
	if negative {
		d = -d
	}
	return d, nil
}

func sumTerms(text string) (time.Duration, error) {
	if resticMonths.MatchString(text) {
		return 0, errMonths
	}
	sum := new(big.Int)
	for more := true; more; more = text != "" {
		term := durationTerm.FindStringSubmatch(text)
		if term == nil {
			return 0, errDuration
		}
		length, err := unitLength(term[2])
		if err != nil {
			return 0, err
		}
		sum.Add(sum, multiply(term[1], int64(length)))
		text = text[len(term[0]):]
	}
	if !sum.IsInt64() {
		return 0, errors.New("it is longer than 292 years")
	}
	return time.Duration(sum.Int64()), nil
}

func unitLength(name string) (time.Duration, error) {
	lower := strings.ToLower(name)
	if name == "M" || strings.HasPrefix(lower, "mo") {
		return 0, errMonths
	}
	for _, u := range durationUnits {
		if strings.TrimSuffix(lower, "s") == u.word || strings.Contains(" "+u.short+" ", " "+lower+" ") {
			return u.length, nil
		}
	}
	return 0, errDuration
}

// multiply returns decimal times unit, without the fraction. decimal must be a match of the pattern number.
func multiply(decimal string, unit int64) *big.Int {
	whole, fraction, _ := strings.Cut(decimal, ".")
	n, _ := new(big.Int).SetString(whole+fraction, 10)
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(len(fraction))), nil)
	return n.Quo(n.Mul(n, big.NewInt(unit)), scale)
}

// Duration is exact and compact: "1h30m", "720h". It uses no days, so every release can read it.
func Duration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// DescribeDuration is exact: "6 minutes", "1 day 12 hours".
func DescribeDuration(d time.Duration) string {
	if d == 0 {
		return "0 seconds"
	}
	sign := ""
	if d < 0 {
		sign = "-"
	}
	var terms []string
	for _, u := range durationUnits {
		if n := d / u.length; n != 0 && u.length <= Day {
			terms = append(terms, words.Count(int64(max(n, -n)), u.word, u.word+"s"))
			d = d % u.length
		}
	}
	return sign + strings.Join(terms, " ")
}

// DescribeAge rounds down to one unit: "90 seconds", "5 hours", "3 days".
func DescribeAge(d time.Duration) string {
	for _, u := range durationUnits {
		if (u.length <= Day && d >= 2*u.length) || u.length == time.Second {
			return words.Count(int64(d/u.length), u.word, u.word+"s")
		}
	}
	return ""
}

// Age rounds down to one abbreviated unit: "90 s", "5 h", "3 days". A time in the future has a
// negative age, "-5 h", except within the minute by which clocks may differ: that is "0 s".
func Age(d time.Duration) string {
	switch {
	case d < -time.Minute:
		return "-" + Age(d.Abs())
	case d >= 2*Year:
		return words.Count(int64(d/Year), "year", "years")
	case d >= 2*Day:
		return words.Count(int64(d/Day), "day", "days")
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", max(d, 0)/time.Second)
}

// Seconds rounds to a tenth of a second: "3.8 s".
func Seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }

// Milliseconds is Seconds with three decimals: "3.812 s".
func Milliseconds(d time.Duration) string { return fmt.Sprintf("%.3f s", d.Seconds()) }

// Latency is Age with more precision below ten seconds: "0.25 ms", "33.1 ms", "3.8 s".
func Latency(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return Age(d)
	case d.Round(time.Millisecond) >= time.Second:
		return Seconds(d)
	}
	return fmt.Sprintf("%.3g ms", float64(d.Round(time.Microsecond))/float64(time.Millisecond))
}
