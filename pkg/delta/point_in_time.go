package delta

import (
	"fmt"
	"time"
)

// PointInTime is a place in a log: an index or a time. The zero PointInTime is the end.
type PointInTime struct {
	Index uint64
	Time  time.Time
}

// IsZero reports whether m is the end.
func (m PointInTime) IsZero() bool { return m.Index == 0 && m.Time.IsZero() }

// Precedes reports whether an entry with this index and time comes after m.
func (m PointInTime) Precedes(index uint64, at time.Time) bool {
	return (m.Index != 0 && index > m.Index) || (!m.Time.IsZero() && at.After(m.Time))
}

// String returns the index, or the time in RFC 3339.
func (m PointInTime) String() string {
	if m.Time.IsZero() {
		return fmt.Sprint(m.Index)
	}
	return m.Time.UTC().Format(time.RFC3339Nano)
}

// holdsAll reports whether no entry of the delta comes after m.
func (m PointInTime) holdsAll(n Name) bool { return !m.Precedes(n.Last, n.Until.Add(time.Millisecond)) }
