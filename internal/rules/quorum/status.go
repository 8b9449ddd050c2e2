package quorum

import "fmt"

// Status grades a verdict. Its number is the exit code that Nagios plugins use.
//
//	ok        0  a leader, an odd number of managers, all reachable, one or more
//	             may fail or one is intended, and nothing worse than advice
//	warning   1  a quorum, but a finding: a manager unreachable or unchecked, an
//	             even number or a single one, a stale node, the leader not known, …
//	critical  2  no quorum, a quorum without a leader, or a finding that soon
//	             costs a manager or a recovery
//	unknown   3  no manager known, or the quorum depends on unchecked managers
type Status int

// The first three are ordered from best to worst.
const (
	StatusOK Status = iota
	StatusWarning
	StatusCritical
	StatusUnknown
)

// String is the grade's name in lower case.
func (s Status) String() string {
	switch s {
	case StatusOK:
		return "ok"
	case StatusWarning:
		return "warning"
	case StatusCritical:
		return "critical"
	default:
		return "unknown"
	}
}

// MarshalText writes the name.
func (s Status) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads the name and refuses any other word.
func (s *Status) UnmarshalText(text []byte) error {
	for grade := StatusOK; grade <= StatusUnknown; grade++ {
		if string(text) == grade.String() {
			*s = grade
			return nil
		}
	}
	return fmt.Errorf("read status: %q is unknown", text)
}
