package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
)

const (
	headerBytes = 8
	sectorBytes = 512

	// windowBytes is the size of one read: small enough for a core's cache, large enough for a few
	// hundred entries.
	windowBytes = 256 << 10

	// maxRecordBytes limits how much memory one record can claim. swarmkit keeps an entry below 1.5
	// MiB; Docker Engine up to 20.10 refuses to read more than 10 MB.
	maxRecordBytes = 64 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frameError is a frame that cannot be read. Depending on its segment, it means
// damage or the end of the log.
type frameError struct {
	what   string
	err    error
	breaks Invariant
	// torn is true if an interrupted write can explain it.
	torn bool
}

func (e *frameError) Error() string { return e.what }

// frame is an intact record and its position.
type frame struct {
	offset int64
	kind   int64
	crc    uint32
	data   []byte
}

// frames reads the records of one segment in order.
type frames struct {
	in     io.Reader
	size   int64
	offset int64 // of the frame that next reads
	crc    uint32
	buf    []byte
	from   int // buf[from:to] was read and not yet returned
	to     int
	window func() []byte
	// unpadded allows frames without padding to eight bytes.
	unpadded bool
}

var errStopped = errors.New("stopped")

// newFrames reads at most size bytes of in. crc is the checksum at the end of the previous segment.
// window returns a buffer to read into, which may be the previous one, or nil to stop reading.
func newFrames(in io.Reader, size int64, crc uint32, window func() []byte) *frames {
	return &frames{in: io.LimitReader(in, size), size: size, crc: crc, window: window}
}

// next returns the next record. Its data is valid as long as its window. The error is io.EOF at the
// end of the segment, a *frameError for a bad frame, errStopped, or the reader's error.
func (f *frames) next() (frame, error) {
	length, pad, err := f.header()
	if err != nil {
		return frame{}, err
	}
	total := headerBytes + length + pad
	if err := f.need(total); err != nil {
		return frame{}, shortRecord(err)
	}
	fr, err := f.decode(f.buf[f.from+headerBytes : f.from+headerBytes+length])
	if err != nil {
		return frame{}, err
	}
	fr.offset = f.offset
	f.from += total
	f.offset += int64(total)
	return fr, nil
}

func shortRecord(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return &frameError{what: "record is truncated", torn: true}
	}
	return err
}

// need reads until n bytes are in the buffer.
func (f *frames) need(n int) error {
	if f.to-f.from >= n {
		return nil
	}
	if err := f.move(n); err != nil {
		return err
	}
	for f.to-f.from < n {
		if f.to == len(f.buf) {
			f.buf = append(f.buf, make([]byte, min(n, max(2*len(f.buf), windowBytes))-len(f.buf))...)
		}
		got, err := f.in.Read(f.buf[f.to:])
		f.to += got
		if err == nil || f.to-f.from >= n {
			continue
		}
		if err == io.EOF && f.to > f.from {
			err = io.ErrUnexpectedEOF
		}
		return err
	}
	return nil
}

// move gets a new window if n bytes do not fit into this one, and copies the
// unread bytes to its start.
func (f *frames) move(n int) error {
	if f.from+n <= len(f.buf) {
		return nil
	}
	rest := f.buf[f.from:f.to]
	to := f.window()
	if to == nil {
		return errStopped
	}
	if len(to) < len(rest) {
		to = make([]byte, len(rest))
	}
	f.to = copy(to, rest)
	f.from = 0
	f.buf = to
	return nil
}

func (f *frames) header() (length, pad int, err error) {
	err = f.need(headerBytes)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, 0, &frameError{what: "frame header is truncated", torn: true}
	}
	if err != nil {
		return 0, 0, err
	}
	field := binary.LittleEndian.Uint64(f.buf[f.from:])
	if field == 0 {
		return 0, 0, io.EOF
	}
	return f.checkHeader(field)
}

func (f *frames) checkHeader(field uint64) (length, pad int, err error) {
	size := field & (1<<56 - 1)
	flags := byte(field >> 56)
	pad = int(flags & 7)
	padded := flags == 0x80|byte(pad) && pad != 0
	if flags != 0 && !padded {
		return 0, 0, &frameError{what: "frame header is invalid"}
	}
	aligned := (size+uint64(pad))%8 == 0 || (f.unpadded && pad == 0)
	if size == 0 || size > maxRecordBytes || !aligned {
		return 0, 0, &frameError{what: fmt.Sprintf("frame length %d is invalid", size)}
	}
	if int64(size)+int64(pad) > f.size-f.offset-headerBytes {
		return 0, 0, f.cutShort(int(size))
	}
	return int(size), pad, nil
}

// cutShort distinguishes a record truncated at the end of the file from a damaged length.
func (f *frames) cutShort(size int) error {
	err := f.need(headerBytes + maxPrefixBytes)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if bad := checkLength(f.buf[f.from+headerBytes:f.to], size); bad != nil {
		return bad
	}
	return &frameError{what: "record is truncated", torn: true}
}

func (f *frames) decode(body []byte) (frame, error) {
	fr, ok := parseRecord(body)
	if !ok {
		return frame{}, f.badRecord(body)
	}
	if fr.kind == wal.CrcType {
		return fr, nil
	}
	crc := crc32.Update(f.crc, castagnoli, fr.data)
	if crc != fr.crc {
		return frame{}, &frameError{
			breaks: Checksums,
			what:   fmt.Sprintf("checksum is %08x, should be %08x", crc, fr.crc),
			torn:   hasZeroSector(body, f.offset+headerBytes),
		}
	}
	f.crc = crc
	return fr, nil
}

func (f *frames) badRecord(body []byte) error {
	written := body
	// A sector that was never written may begin within the record's own length field.
	if n := int(-(f.offset + headerBytes) & (sectorBytes - 1)); n < len(body) && hasZeroSector(body[n:min(n+sectorBytes, len(body))], 0) {
		written = body[:n]
	}
	if bad := checkLength(written, len(body)); bad != nil {
		return bad
	}
	err := (&walpb.Record{}).Unmarshal(body)
	return &frameError{what: "decode record", err: err, torn: hasZeroSector(body, f.offset+headerBytes)}
}
