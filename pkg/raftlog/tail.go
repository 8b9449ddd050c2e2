package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"syscall"
)

// countRest reads to the end of the segment and counts the bytes from the current frame to the last
// one that is not zero. It skips preallocated space if the file system reports it, because that may be
// 64 MB.
func (f *frames) countRest() (int64, error) {
	last := int64(lastNonZero(f.buf[f.from:f.to]))
	at := int64(f.to - f.from)
	hole, err := f.skipHole(f.offset + at)
	if err != nil || hole < 0 {
		return last, err
	}
	at += hole
	for buf, zeros := make([]byte, windowBytes), make([]byte, windowBytes); ; {
		n, err := f.in.Read(buf)
		if !bytes.Equal(buf[:n], zeros[:n]) {
			last = at + int64(lastNonZero(buf[:n]))
		}
		at += int64(n)
		if n == 0 && errors.Is(err, io.EOF) {
			return last, nil
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
	}
}

// seekData is SEEK_DATA of lseek(2), which treats preallocated space as a hole.
const seekData = 3

// skipHole moves to the next written byte after a position and returns the
// distance, -1 if there is none.
func (f *frames) skipHole(from int64) (int64, error) {
	file, ok := f.in.(*io.LimitedReader).R.(io.Seeker)
	if !ok || runtime.GOOS != "linux" {
		return 0, nil
	}
	data, err := file.Seek(from, seekData)
	if errors.Is(err, syscall.ENXIO) {
		return -1, nil
	}
	if err == nil && data < f.size {
		f.in = io.LimitReader(f.in.(*io.LimitedReader).R, f.size-data)
		return data - from, nil
	}
	_, err = file.Seek(from, io.SeekStart)
	return 0, err
}

// lastNonZero returns the length of b without the zeros at its end.
func lastNonZero(b []byte) int {
	for len(b) >= 8 && binary.LittleEndian.Uint64(b[len(b)-8:]) == 0 {
		b = b[:len(b)-8]
	}
	for len(b) > 0 && b[len(b)-1] == 0 {
		b = b[:len(b)-1]
	}
	return len(b)
}

// hasZeroSector reports whether the record is all zero within some disk sector.
// Such a sector was allocated, but never written.
func hasZeroSector(body []byte, offset int64) bool {
	for len(body) > 0 {
		n := min(int(sectorBytes-offset%sectorBytes), len(body))
		if lastNonZero(body[:n]) == 0 {
			return true
		}
		body = body[n:]
		offset = offset + int64(n)
	}
	return false
}
