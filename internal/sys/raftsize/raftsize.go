// Package raftsize measures the raft snapshot that a leader sends to a joining manager.
package raftsize

import "io/fs"

// Stored returns the bytes of the newest raft snapshot in a swarm directory, or 0 if it finds none. It needs no key.
func Stored(dir fs.FS) (size int64) {
	names, _ := fs.Glob(dir, "raft/snap-v3-encrypted/*.snap") // sorted by term and index
	for _, name := range names {
		if info, err := fs.Stat(dir, name); err == nil {
			size = info.Size()
		}
	}
	return size
}

// Next estimates the bytes of a new raft snapshot with these objects.
func Next[O interface{ Raw() []byte }](objects []O) (size int64) {
	const framing = 4 // the tag and the length of a field
	for _, o := range objects {
		size += int64(len(o.Raw())) + framing
	}
	return size
}
