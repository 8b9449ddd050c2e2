package remedy

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Command is a line for the operator's shell.
type Command struct {
	// Name is the constant start of the line, such as "swarmdr backup --mode hot".
	Name string `json:"name"`
	// Args are the further words, without quotes.
	Args []string `json:"args,omitempty"`
	// Host is where to run it, such as "m1" or "a manager". It is empty if any manager will do, or if the step says where.
	Host string `json:"host,omitempty"`
}

// Cmd returns a command. Pass each name that a user has chosen as an argument, so that it is quoted.
func Cmd(name string, args ...string) Command { return Command{Name: name, Args: args} }

// With returns c with further arguments.
func (c Command) With(args ...string) Command {
	c.Args = slices.Concat(c.Args, args)
	return c
}

// On returns c for a host.
func (c Command) On(host string) Command {
	c.Host = host
	return c
}

// Line returns what to type.
func (c Command) Line() string {
	line := c.Name
	for _, arg := range c.Args {
		line += " " + spellOut(sanitize.ShellWord(arg))
	}
	return line
}

// spellOut lets the shell produce the characters of a quoted word that a screen would escape, such as a wide space, and
// a backquote, which would end the command in a sentence. A newline stays, because the shell would drop it.
func spellOut(quoted string) string {
	var b strings.Builder
	for _, r := range quoted {
		if (unicode.IsPrint(r) && r != '`') || r == '\n' {
			b.WriteRune(r)
			continue
		}
		b.WriteString(`'"$(printf '`)
		for _, c := range []byte(string(r)) {
			fmt.Fprintf(&b, `\%03o`, c)
		}
		b.WriteString(`')"'`)
	}
	return b.String()
}

// String returns the line in backquotes, and the host.
func (c Command) String() string {
	if c.Host == "" {
		return "`" + c.Line() + "`"
	}
	return "`" + c.Line() + "` on " + c.Host
}

// Has reports whether the line has these words in a row, such as "--kit", "FILE".
func (c Command) Has(words ...string) bool {
	all := slices.Concat(strings.Fields(c.Name), c.Args)
	for i := range len(all) - len(words) + 1 {
		if slices.Equal(all[i:i+len(words)], words) {
			return true
		}
	}
	return false
}

// All returns one line that runs each command if the one before has succeeded.
func All(commands ...Command) Command {
	var lines []string
	for _, c := range commands {
		lines = append(lines, c.Line())
	}
	return Cmd(strings.Join(lines, " && "))
}
