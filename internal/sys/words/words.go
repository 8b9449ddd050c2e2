// Package words forms the plurals and lists of messages.
package words

import (
	"fmt"
	"slices"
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

// ListSome is List, but replaces the end of a list that is longer than limit by a count.
func ListSome(names []string, limit int) string {
	if len(names) > limit {
		names = append(slices.Clone(names[:limit-1]), fmt.Sprintf("%d more", len(names)-limit+1))
	}
	return List(names)
}

// List joins names: "m1", "m1 and m2", "m1, m2 and m3".
func List(names []string) string {
	last := len(names) - 1
	if last < 1 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
