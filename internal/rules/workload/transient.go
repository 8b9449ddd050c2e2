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
	names := []string{target, path.Clean(data.Source)}
	if short, isOfStack := strings.CutPrefix(data.Source, d.Labels[StackLabel]+"_"); isOfStack {
		names = append(names, short)
	}
	return !d.Policy.Varies && !slices.ContainsFunc(names, d.Policy.listsAsVarying)
}

// listsAsVarying also finds a path with commas, which the label has as several entries in a row.
func (p *BackupPolicy) listsAsVarying(name string) bool {
	entries := splitNames(name)
	for i := 0; len(entries) > 0 && i+len(entries) <= len(p.Varying); i++ {
		if slices.Equal(p.Varying[i:i+len(entries)], entries) {
			return true
		}
	}
	return false
}

// splitNames returns the names and paths in a list with commas.
func splitNames(list string) (names []string) {
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, path.Clean(name))
		}
	}
	return names
}
