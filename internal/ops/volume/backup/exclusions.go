package backup

import (
	"cmp"
	"slices"
)

// requestComparableSizes makes each transfer whose exclusions have changed also measure its data with the earlier
// exclusions. A transfer that serves several jobs has used only the exclusions common to all of them.
func requestComparableSizes(needs map[*job][]*transfer) {
	before := map[*transfer][]string{}
	for j, transfers := range needs {
		patterns := j.template.ExcludedFiles
		if good := cmp.Or(j.item.Good, j.item.Left); good != nil {
			patterns = good.ExcludedFiles
		}
		for _, t := range transfers {
			if _, isKnown := before[t]; !isKnown {
				before[t] = append([]string{}, patterns...) // JSON would turn nil into no request
			}
			before[t] = slices.DeleteFunc(before[t], func(pattern string) bool { return !slices.Contains(patterns, pattern) })
		}
	}
	for t, patterns := range before {
		if !slices.Equal(slices.Sorted(slices.Values(patterns)), slices.Sorted(slices.Values(t.request.ExcludeFiles))) {
			t.request.ExcludedBefore = &patterns
		}
	}
}
