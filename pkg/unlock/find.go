package unlock

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// FindKey returns the one unlock key in a file or in the output of a command, whatever text is around
// it, such as that of `docker swarm unlock-key`. The text may be UTF-16. It returns a *KeyFormatError
// if the key is missing or malformed, or if there are several different keys.
func FindKey(file []byte) (Key, error) {
	text := string(textfile.Normalize(file))
	found := regexp.MustCompile(keyFamily+`\d+-[A-Za-z0-9+/]+`).FindAllStringIndex(text, -1)
	if len(found) == 0 {
		return Key{}, &KeyFormatError{Reason: noKeyReason(text)}
	}
	token := func(i int) string { return text[found[i][0]:found[i][1]] }
	line := func(i int) int { return 1 + strings.Count(text[:found[i][0]], "\n") }
	for i := range found {
		if token(i) != token(0) {
			return Key{}, &KeyFormatError{Reason: fmt.Sprintf("it contains different keys in lines %d and %d: keep only one", line(0), line(i))}
		}
	}
	key, err := ParseKey(token(0))
	if malformed := (*KeyFormatError)(nil); errors.As(err, &malformed) {
		malformed.Reason = fmt.Sprintf("line %d: %s", line(0), malformed.Reason)
	}
	return key, err
}

func noKeyReason(text string) string {
	switch {
	case strings.TrimSpace(text) == "":
		return "it is empty"
	case strings.Contains(text, "SWMTKN-"):
		return "it contains a join token, but no key that begins with " + keyPrefix
	case strings.Contains(text, "AGE ENCRYPTED FILE"):
		return "it is encrypted with age, like an escrow: decrypt it first"
	}
	return "it contains no key that begins with " + keyPrefix
}
