package compose

import (
	"fmt"
	"strings"
)

type names map[string]bool

// key returns a key with the characters that Compose allows, and with a number
// at its end if the key exists.
func (n names) key(wanted string) string {
	return n.free(onlyWith(wanted, ".-"))
}

// variable returns the name of an environment variable for a value. It begins
// with the owner's name, because ${PATH} would have a value in any shell.
func (n names) variable(owner, name string) string {
	wanted := strings.ToUpper(onlyWith(owner+"_"+name, ""))
	if '0' <= wanted[0] && wanted[0] <= '9' {
		wanted = "_" + wanted
	}
	return n.free(wanted)
}

func (n names) free(wanted string) string {
	name := wanted
	for i := 2; n[name]; i++ {
		name = fmt.Sprintf("%s_%d", wanted, i)
	}
	n[name] = true
	return name
}

// onlyWith replaces all characters except letters, digits, underscores and those
// in more.
func onlyWith(text, more string) string {
	if text == "" {
		return "_"
	}
	return strings.Map(func(r rune) rune {
		if isWord(r) || strings.ContainsRune(more, r) {
			return r
		}
		return '_'
	}, text)
}
