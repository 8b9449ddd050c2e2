package remedy

import (
	"regexp"
	"slices"
	"strings"
)

// instruction matches the sentences with which the advice in a released text begins.
var instruction = regexp.MustCompile("`|^(Add|Allow|Check|Correct|Give|If|Keep|On|Open|Put|Recover|Remove|Restart|Set|Start|Stop|Unlock) ")

// FromRecord splits a text whose released format has no field for its advice: an error in a record or in the answer of a
// node. Nothing else may take a sentence apart.
func FromRecord(text string) (problem string, r Remedy) {
	sentences := strings.Split(strings.TrimSuffix(text, "."), ". ")
	first := 1 + slices.IndexFunc(sentences[1:], instruction.MatchString)
	if first == 0 {
		return text, nil
	}
	for _, words := range sentences[first:] {
		step := Step{Words: words, IsQuoted: true, IsCaution: strings.Contains(words, "not run `")}
		for i, part := range strings.Split(words, "`") {
			if isQuoted := i%2 == 1; isQuoted {
				step.Commands = append(step.Commands, Cmd(part))
			}
		}
		r = append(r, step)
	}
	return strings.Join(sentences[:first], ". "), r
}
