package cli

import (
	"os"
	"os/user"
	"strings"
)

// unquote removes quotes and backslashes from an answer that was typed as for a shell.
func unquote(text string) string {
	var b strings.Builder
	var quote rune
	isEscaped := false
	for _, r := range text {
		switch {
		case isEscaped:
			isEscaped = false
			b.WriteRune(r)
		case r == quote:
			quote = 0
		case quote == 0 && r == '\\':
			isEscaped = true
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// operatorsHomes returns the home of the user who has called sudo, and then the home of this process.
func operatorsHomes() (homes []string) {
	if caller, err := user.Lookup(os.Getenv("SUDO_USER")); err == nil {
		homes = append(homes, caller.HomeDir)
	}
	if own, err := os.UserHomeDir(); err == nil {
		homes = append(homes, own)
	}
	return homes
}

// typedPath returns the first reading of an answer that names an existing file, or else the likeliest reading.
func typedPath(answer string, homes []string) string {
	paths := append(expandHome(unquote(answer), homes), expandHome(answer, homes)...)
	for _, path := range paths {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return paths[0]
}

// expandHome returns the readings of a path that may begin with ~, ~USER or $HOME. The last is the path itself.
func expandHome(path string, homes []string) (paths []string) {
	first, rest, _ := strings.Cut(path, "/")
	if first == "~" || first == "$HOME" {
		for _, home := range homes {
			paths = append(paths, home+"/"+rest)
		}
	} else if name, found := strings.CutPrefix(first, "~"); found {
		if u, err := user.Lookup(name); err == nil {
			paths = append(paths, u.HomeDir+"/"+rest)
		}
	}
	return append(paths, path)
}
