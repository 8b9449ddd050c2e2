package snapshot

import (
	"fmt"
	"strings"
	"time"
)

const (
	archiveSuffix  = ".tar.zst.age"
	manifestSuffix = ".json"
	keepSuffix     = ".keep"
	badSuffix      = ".bad"
	timeLayout     = "20060102T150405.000Z"
)

// Name names a snapshot: CLUSTER/NODE/TIME, times in UTC with milliseconds, so
// that names of one manager sort by age.
type Name string

// NewName composes a name from swarmkit's IDs: letters and digits, with the prefix "FIPS." for a cluster in FIPS
// mode.
func NewName(clusterID, nodeID string, at time.Time) Name {
	return Name(clusterID + "/" + nodeID + "/" + at.UTC().Format(timeLayout))
}

// ParseName accepts only names that NewName can produce.
func ParseName(s string) (Name, error) {
	parts := strings.Split(s, "/")
	if len(parts) != 3 || !isID(parts[0]) || !isID(parts[1]) {
		return "", fmt.Errorf("parse snapshot name %q: expected CLUSTER/NODE/TIME", s)
	}
	at, err := time.Parse(timeLayout, parts[2])
	if err != nil {
		return "", fmt.Errorf("parse snapshot name %q: %v", s, err)
	}
	if at.Format(timeLayout) != parts[2] { // time.Parse accepts a comma as the decimal point
		return "", fmt.Errorf("parse snapshot name %q: expected a time such as %s", s, timeLayout)
	}
	return Name(s), nil
}

func isID(s string) bool {
	other := strings.IndexFunc(s, func(r rune) bool {
		isDigit := '0' <= r && r <= '9'
		isLetter := ('A' <= r && r <= 'Z') || ('a' <= r && r <= 'z')
		return !isDigit && !isLetter && r != '.'
	})
	return s != "" && s[0] != '.' && other < 0
}

// Cluster returns the ID of the cluster.
func (n Name) Cluster() string { return n.part(0) }

// Node returns the ID of the manager that was copied.
func (n Name) Node() string { return n.part(1) }

// Time returns when the copy began, in UTC, or the zero time for a malformed
// name.
func (n Name) Time() time.Time {
	at, _ := time.Parse(timeLayout, n.part(2))
	return at
}

func (n Name) part(i int) string {
	parts := strings.Split(string(n), "/")
	if i >= len(parts) {
		return ""
	}
	return parts[i]
}

// Archive returns the name of the encrypted archive in a store.
func (n Name) Archive() string { return string(n) + archiveSuffix }

// Manifest returns the name of the manifest in a store.
func (n Name) Manifest() string { return string(n) + manifestSuffix }

// keep and bad return the names of the markers: keep protects the snapshot, and bad records a failed
// verification.
func (n Name) keep() string { return string(n) + keepSuffix }
func (n Name) bad() string  { return string(n) + badSuffix }

// manager returns CLUSTER/NODE.
func (n Name) manager() string { return n.Cluster() + "/" + n.Node() }

// splitObject splits the name of a snapshot's object. ok is false for other
// objects in the store.
func splitObject(object string) (name Name, suffix string, ok bool) {
	end := strings.LastIndexByte(object, '/') + 1 + len(timeLayout)
	if end >= len(object) {
		return "", "", false
	}
	name, err := ParseName(object[:end])
	suffix = object[end:]
	switch suffix {
	case manifestSuffix, archiveSuffix, keepSuffix, badSuffix:
		return name, suffix, err == nil
	}
	return "", "", false
}
