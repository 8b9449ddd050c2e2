package raftlog

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/raftlog/internal/wire"
)

// text returns a JSON value without its quotes. Escapes stay.
func text(value string) string {
	if len(value) >= 2 && value[0] == '"' {
		return value[1 : len(value)-1]
	}
	return value
}

// formatEnum returns an enum value in Docker's spelling. zero is the name of the zero
// value, which JSON omits.
func formatEnum(value, zero string) string {
	if value == "" {
		return zero
	}
	return strings.ToLower(text(value))
}

func textOr(value, zero string) string {
	if value == "" {
		return zero
	}
	return text(value)
}

// arrow is for values that are never redacted.
func arrow(c *wire.Change, zero string) string {
	return textOr(c.Before, zero) + " -> " + textOr(c.After, zero)
}

func enumArrow(c *wire.Change, zero string) string {
	return formatEnum(c.Before, zero) + " -> " + formatEnum(c.After, zero)
}

// setPhrase shows the values if they are short and not redacted.
func setPhrase(name string, c *wire.Change) string {
	before := text(c.Before)
	after := text(c.After)
	long := len(before) > shortValue || len(after) > shortValue || strings.Contains(before+after, Redacted)
	switch {
	case (c.Before == "" && c.After == "") || before == after:
		return name + " changed"
	case c.Before == "" && long:
		return name + " added"
	case c.After == "" && long:
		return name + " removed"
	case long:
		return name + " changed"
	case c.Before == "":
		return name + " set to " + after
	case c.After == "":
		return name + " removed, was " + before
	}
	return name + " " + before + " -> " + after
}

// oneSided describes an item that only one version has, by its name. ok is false
// if both have it.
func oneSided(what string, c *wire.Change, name func(map[string]any) string) (phrase string, ok bool) {
	value := c.After
	verb := " added"
	if c.After == "" {
		value = c.Before
		verb = " removed"
	}
	if c.Before != "" && c.After != "" {
		return "", false
	}
	var tree map[string]any
	if json.Unmarshal([]byte(value), &tree) != nil {
		return "", false
	}
	return what + " " + name(tree) + verb, true
}

func member(name string) func(map[string]any) string {
	return func(tree map[string]any) string { return fmt.Sprint(tree[name]) }
}

// imageArrow omits digests unless only they changed.
func imageArrow(c *wire.Change) string {
	before := textOr(c.Before, "none")
	after := textOr(c.After, "none")
	if imageName(before) != imageName(after) {
		return imageName(before) + " -> " + imageName(after)
	}
	return shortDigest(before) + " -> " + shortDigest(after)
}

func imageName(image string) string {
	name, _, _ := strings.Cut(image, "@")
	return name
}

// shortDigest keeps twelve digits, as docker does for IDs.
func shortDigest(image string) string {
	name, digest, ok := strings.Cut(image, "@sha256:")
	if !ok {
		return image
	}
	return name + "@" + digest[:min(12, len(digest))]
}

func sizeArrow(c *wire.Change) string { return size(c.Before) + " -> " + size(c.After) }

func size(value string) string {
	n, err := strconv.ParseInt(text(value), 10, 64)
	if err != nil {
		return "none"
	}
	return units.BinarySize(n)
}

// cpuArrow is for values in billionths of a CPU.
func cpuArrow(c *wire.Change) string { return cpus(c.Before) + " -> " + cpus(c.After) }

func cpus(value string) string {
	n, err := strconv.ParseInt(text(value), 10, 64)
	if err != nil {
		return "none"
	}
	return strconv.FormatFloat(float64(n)/1e9, 'f', -1, 64)
}

// below reports whether path is name or a field below it.
func below(path, name string) bool {
	rest, ok := strings.CutPrefix(path, name)
	return ok && (rest == "" || rest[0] == '.')
}
