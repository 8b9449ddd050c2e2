package schedule

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// starBit marks a field as a star for the library. If one of the two day fields has it,
// a day must match both; otherwise either.
const starBit = 1 << 63

// parseFields reads five fields, or a word, with the meaning that Debian's cron gives
// them (crontab(5)). It does not handle time zones.
func parseFields(spec string) (cron.Schedule, error) {
	const dayOfMonth, dayOfWeek = 2, 4
	words := strings.Fields(spec)
	if len(words) != 5 {
		return cron.ParseStandard(spec)
	}
	words[dayOfWeek] = sundayAsZero(words[dayOfWeek])
	parsed, err := cron.ParseStandard(strings.Join(words, " "))
	if fields, ok := parsed.(*cron.SpecSchedule); ok {
		fields.Dom = markStar(fields.Dom, words[dayOfMonth])
		fields.Dow = markStar(fields.Dow, words[dayOfWeek])
	}
	return parsed, err
}

// markStar checks only the first character, as cron does: */7 is a star, 1,* is not.
func markStar(bits uint64, field string) uint64 {
	if field[0] == '*' || field[0] == '?' {
		return bits | starBit
	}
	return bits &^ starBit
}

// sundayAsZero expands the parts of a weekday field that end in 7, which the library refuses: 5-7
// becomes 5,6,0. It leaves invalid parts for the library to report.
func sundayAsZero(field string) string {
	endsIn7 := regexp.MustCompile(`^(?:(\w+)-)?0?7(?:/([1-9]\d?))?$`)
	parts := strings.Split(field, ",")
	for i, part := range parts {
		m := endsIn7.FindStringSubmatch(part)
		if m == nil {
			continue
		}
		step, _ := strconv.Atoi(m[2]) // 0 if there is none
		var days []string
		for day := firstWeekday(m[1]); 0 <= day && day <= 7; day += max(step, 1) {
			days = append(days, strconv.Itoa(day%7))
		}
		if len(days) > 0 {
			parts[i] = strings.Join(days, ",")
		}
	}
	return strings.Join(parts, ",")
}

// firstWeekday returns where a range up to 7 starts, or -1.
func firstWeekday(text string) int {
	if text == "" {
		return 7
	}
	if day, err := strconv.Atoi(text); err == nil {
		return day
	}
	return slices.Index([]string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, strings.ToLower(text))
}

// nextMatch returns the zero time if no day matches. The library stops searching after five years, but
// a date may need forty to fall on a given weekday.
func nextMatch(fields cron.Schedule, after time.Time) time.Time {
	for years := 0; years < 40; years += 4 {
		if next := fields.Next(after.AddDate(years, 0, 0)); !next.IsZero() {
			return next
		}
	}
	return time.Time{}
}
