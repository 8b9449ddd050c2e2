// Package require has assertions and helpers that stop a test on failure.
package require

import "testing"

// NoError fails and stops the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
