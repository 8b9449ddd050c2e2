package sanitize

import "strings"

// NameOrID returns the word for a node in a command that a person will copy. count is the
// number of nodes with that host name. It returns the id if the name is shared, or if a
// shell or a flag would take it for more than a name: a node chooses its own.
func NameOrID(name, id string, count int) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if count > 1 || name == "" || name[0] == '-' || strings.Trim(name, safe) != "" {
		return id
	}
	return name
}
