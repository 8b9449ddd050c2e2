// Package words forms the plurals and lists of messages.
package words

import (
	"fmt"
	"strings"
)

// Count returns a number with its noun: "1 entry", "2 entries".
func Count[N int | int64 | uint64](n N, one, many string) string {
	return fmt.Sprintf("%d %s", n, Plural(n, one, many))
}

// Plural returns the form that fits a number, such as "is" or "are".
func Plural[N int | int64 | uint64](n N, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// List joins names: "m1", "m1 and m2", "m1, m2 and m3".
func List(names []string) string {
	last := len(names) - 1
	if last < 1 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
