package remedy

import "strings"

// FromRecord splits an error that an earlier release has stored. If it has a command, its remedy begins after the first sentence.
// Nothing else may take a sentence apart.
func FromRecord(text string) (problem string, r Remedy) {
	if !strings.Contains(text, "`") {
		return text, nil
	}
	sentences := strings.Split(strings.TrimSuffix(text, "."), ". ")
	for _, words := range sentences[1:] {
		step := Step{Words: words}
		for i, part := range strings.Split(words, "`") {
			if isQuoted := i%2 == 1; isQuoted {
				step.Commands = append(step.Commands, Cmd(part))
			}
		}
		r = append(r, step)
	}
	return sentences[0], r
}
