package workload

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Logs, caches, and temporary and session data shrink in normal operation. Only their names show what they are.
const transientWords = `(logs?|caches?|tmp|temp|sessions?)`

var (
	isTransientTarget = regexp.MustCompile(`(?i)/\.?` + transientWords + `(/|$)`).MatchString
	isTransientSource = regexp.MustCompile(`(?i)(^|[_.-])` + transientWords + `$`).MatchString
	isTransientFile   = regexp.MustCompile(`(?i)(^|/)\.?(caches?|tmp|temp|sessions?)/|(^|/)sess_[^/]*$|\.(tmp|cache)$`).MatchString
)

// IsTransientMount reports whether the name of some data, or its path in the container, indicates logs, a cache, or
// temporary or session data.
func IsTransientMount(d Data, target string) bool {
	return isTransientTarget(target) || isTransientSource(path.Base(d.Source))
}

// IsTransientFile reports whether a path, relative to its mount, indicates transient data. It does not match logs,
// which must be confirmed by their contents.
func IsTransientFile(name string) bool {
	lower := strings.ToLower(name)
	has := func(word string) bool { return strings.Contains(lower, word) }
	return (has("cache") || has("tmp") || has("temp") || has("sess")) && isTransientFile(name) // the pattern alone is slow
}

// Compares reports whether the settings let the data of a service at a path in its containers make a backup suspect.
func (d DataService) Compares(data Data, target string) bool {
	if d.Policy == nil {
		return true
	}
	isNamed := func(name string) bool {
		return name == target || name == path.Clean(data.Source) || d.Labels[StackLabel]+"_"+name == data.Source
	}
	return !d.Policy.Varies && !slices.ContainsFunc(d.Policy.Varying, isNamed)
}
