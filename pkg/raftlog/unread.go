package raftlog

import "slices"

// Unread returns damage in a segment that dockerd does not read, nil if there is none. dockerd begins
// with the segment in which its newest raft snapshot was taken. The log then begins there too, without
// the entries before.
func (l *Log) Unread() *DamageError { return l.scan.unread }

// rescanFromSnapshot scans again from the segment where dockerd begins, if the damage is before it.
func (s *scan) rescanFromSnapshot() (*scan, error) {
	files, err := list(s.fsys, s.layout.wal, ".wal")
	if err != nil {
		return nil, err
	}
	snaps, err := list(s.fsys, s.layout.snap, ".snap")
	if err != nil {
		return nil, err
	}
	for _, snap := range slices.Backward(snaps) {
		begin := len(files) - 1
		for begin > 0 && files[begin].b > snap.b {
			begin--
		}
		if begin < len(s.segments) {
			break
		}
		_, damage, err := scanSnapshot(s.fsys, snap)
		if err != nil {
			return nil, err
		}
		if damage != nil {
			continue
		}
		rest, err := scanSegments(s.fsys, s.layout, files[begin:], noTap(make([]byte, windowBytes)))
		if err != nil {
			return nil, err
		}
		if marked(snap, rest.markers) {
			rest.unread = s.damage
			return rest, nil
		}
	}
	return s, nil
}
