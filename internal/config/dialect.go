package config

import (
	"bytes"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// normalize returns the file as UTF-8 and with the key notify.on restored. Each line
// keeps its number. The problems are those of encoding and syntax.
func normalize(data []byte) ([]byte, []Problem) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, syntaxProblems(err)
	}
	lines := bytes.Split(text, []byte("\n"))
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, append(typingProblems(lines), syntaxProblems(err)...)[:1]
	}
	if key := trueKey(&doc); key != nil && key.Line <= len(lines) {
		line := []rune(string(lines[key.Line-1]))
		at := min(key.Column-1, len(line))
		lines[key.Line-1] = []byte(string(line[:at]) + strings.Replace(string(line[at:]), key.Value, "on", 1))
	}
	return bytes.Join(lines, []byte("\n")), nil
}

// trueKey finds notify.true. Tools of YAML 1.1, such as Ansible, read the word on as a
// boolean and write it back as true.
func trueKey(doc *yaml.Node) *yaml.Node {
	if len(doc.Content) == 0 {
		return nil
	}
	_, notify := childNode(doc.Content[0], "notify")
	if notify == nil {
		return nil
	}
	for _, word := range []string{"true", "True"} {
		if key, _ := childNode(notify, word); key != nil {
			return key
		}
	}
	return nil
}

// onOrOff undoes the same change for a value.
func onOrOff(value string) string {
	switch value {
	case "true", "True":
		return "on"
	case "false", "False":
		return "off"
	}
	return value
}

// typingProblems looks for common typos in invalid YAML. The library describes them
// badly, and often blames the previous line.
func typingProblems(lines [][]byte) []Problem {
	var problems []Problem
	for _, cause := range []struct{ pattern, text string }{
		{`^ *\t\s*[^\s#]`, "the line is indented with a tab: use spaces"},
		{`^[^#]*\bcron: +(\*[ /]|@)`, "a cron line that begins with * or @ needs quotes"},
		{`^\s*[\w-]*:?\x{A0}`, "the line has a no-break space, as text from a web page may: use plain spaces"},
		{"^```", "the line is a fence of Markdown: remove it"},
	} {
		pattern := regexp.MustCompile(cause.pattern)
		for i, line := range lines {
			if pattern.Match(line) {
				problems = append(problems, Problem{Line: i + 1, Text: cause.text})
			}
		}
	}
	return problems
}
