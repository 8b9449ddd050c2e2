package config

import (
	"cmp"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// respell gives a keyword its canonical case, and removes the quotes that templates put around numbers
// and booleans.
func respell(f field) {
	n := f.node
	if n.Kind != yaml.ScalarNode || isNull(n) {
		return
	}
	isText := n.ShortTag() == "!!str"
	switch f.typ {
	case reflect.TypeFor[int]():
		if number, err := strconv.Atoi(n.Value); err == nil && isText {
			n.Value = strconv.Itoa(number)
			n.Tag = "!!int"
			n.Style = 0
		}
	case reflect.TypeFor[bool]():
		if word := onOrOff(n.Value); word != "" && isText {
			n.Value = strconv.FormatBool(word == "on")
			n.Tag = "!!bool"
			n.Style = 0
		}
	default:
		if word := keyword(f.name, n.Value); word != n.Value {
			n.Value = word
			n.Tag = "!!str"
		}
	}
}

// keyword returns the canonical spelling of a value of the named field.
func keyword(name, value string) string {
	switch name {
	case "stores.lock_mode", "stores.sse", "stores.checksum", "autopilot.mode", "notify.on":
		return strings.ToLower(value)
	case "stores.path_style":
		return cmp.Or(onOrOff(value), strings.ToLower(value))
	case "schedules.cron":
		if word, _, _ := strings.Cut(value, " "); strings.HasPrefix(word, "@") {
			return strings.ToLower(word) + value[len(word):]
		}
	case "schedules.zone":
		if strings.EqualFold(value, "UTC") {
			return "UTC"
		}
	}
	return value
}

// onOrOff returns on or off for a boolean of YAML 1.1, and otherwise "".
func onOrOff(value string) string {
	switch strings.ToLower(value) {
	case "true", "yes", "on":
		return "on"
	case "false", "no", "off":
		return "off"
	}
	return ""
}

// typingProblems looks for common typos in invalid YAML. The library describes them
// badly, and often blames the previous line.
func typingProblems(lines [][]byte) []Problem {
	var problems []Problem
	for _, cause := range []struct{ pattern, text string }{
		{`^ *\t\s*[^\s#]`, "the line is indented with a tab: use spaces"},
		{`^[^#]*\bcron: +(\*[ /]|@)`, "a cron line that begins with * or @ needs quotes"},
		{`^\s*[\w-]*:?\x{A0}`, "the line has a no-break space, perhaps copied from a web page: use plain spaces"},
		{"^```", "the line is a Markdown code fence: remove it"},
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
