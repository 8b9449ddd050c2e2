// Package find searches slices.
package find

import "slices"

// First returns the first element that fits.
func First[T any](all []T, fits func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return all[i], true
	}
	return found, false
}
