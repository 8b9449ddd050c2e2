// Package errlist collects the errors of one operation on many items, such as all
// snapshots of a store, and keeps the message short.
package errlist

import (
	"errors"
	"fmt"
)

const maxPrinted = 10

// List is a list of errors. The zero value is empty.
type List []error

// Add appends err, unless it is nil.
func (l *List) Add(err error) {
	if err != nil {
		*l = append(*l, err)
	}
}

// Err returns nil for an empty list. Otherwise errors.Is finds every error in the result,
// and its message has the first ten.
func (l List) Err() error {
	if len(l) <= maxPrinted {
		return errors.Join(l...)
	}
	return truncated(l)
}

type truncated []error

func (t truncated) Error() string {
	return fmt.Sprintf("%v\nand %d more like these", errors.Join(t[:maxPrinted]...), len(t)-maxPrinted)
}

func (t truncated) Unwrap() []error { return t }

// Text returns the message of err for the result of one item, or "" if err is nil.
func Text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
