package wire

import (
	"encoding/binary"
	"math"
	"math/bits"
	"time"
)

// Check validates raw completely. It does not allocate if raw is valid. newer is true if a message at
// any level has fields, or members of a oneof, that Message does not know: a newer Docker Engine wrote
// it. Check accepts exactly what gogo's Unmarshal accepts, including strings that are not UTF-8.
// Errors are of type [*Error].
func (m *Message) Check(raw []byte) (newer bool, err error) {
	w := walk{}
	if at := w.message(m, raw[:len(raw):len(raw)], 0); at < 0 {
		return false, &Error{Offset: w.offset, What: w.what}
	}
	return w.newer, nil
}

type walk struct {
	newer  bool
	offset int // of the damaged field
	what   string
}

// frame is a message that continues after the one inside it.
type frame struct {
	m   *Message
	end int
}

func (w *walk) fail(offset, at int) int {
	if w.what == "" {
		w.offset, w.what = offset, reason(at)
	}
	return at
}

// message checks raw from a position on. Apart from decryption, verifying a log spends its time in
// this loop. So it is iterative, and it skips fields with one byte each for tag and length without a
// call. It checks their bounds only at the end.
func (w *walk) message(m *Message, raw []byte, at int) int {
	var stack [maxDepth]frame
	depth := 0
	begin := at
	for {
		for at < len(raw) {
			begin = at
			o := m.ops[raw[at]]
			if at+1 < len(raw) && raw[at+1] < 0x80 {
				if o.step == stepBytes {
					at += 2 + int(raw[at+1])
					continue
				}
				if o.step == stepVarint {
					at += 2
					continue
				}
			}
			if o.step != stepMessage {
				if at = w.field(m, o, raw, at); at < 0 {
					return w.fail(begin, at)
				}
				continue
			}
			var end int
			if at, end = span(raw, at+1); end < 0 || depth == maxDepth {
				return w.fail(begin, min(end, cutOff))
			}
			stack[depth] = frame{m, len(raw)}
			depth++
			m = m.children[o.child]
			raw = raw[:end]
		}
		if at > len(raw) {
			return w.fail(begin, cutOff)
		}
		if depth == 0 {
			return at
		}
		depth--
		m, raw = stack[depth].m, raw[:stack[depth].end]
	}
}

// field checks any field and returns its end, which may be beyond raw.
func (w *walk) field(m *Message, o op, raw []byte, at int) int {
	at++
	if o.step == stepRare {
		if o, at = w.rare(m, raw, at-1); at < 0 {
			return at
		}
	}
	switch o.step {
	case stepVarint:
		return pastVarint(raw, at)
	case stepMap:
		return w.mapEntry(m, o, raw, at)
	case stepFloat:
		return at + 4
	case stepDone:
		return at
	}
	at, end := span(raw, at)
	if end < 0 || o.step == stepBytes {
		return end
	}
	child := m.children[o.child]
	if o.step == stepNumbers && child.numbersEnd(raw, at, end) == end {
		return end
	}
	if bad := w.message(child, raw[:end], at); bad < 0 {
		return bad
	}
	if o.step == stepStdDuration && !fitsInt64(secondsAndNanos(raw[at:end])) {
		w.offset = at
		w.what = "duration out of range"
		return badTag
	}
	return end
}

// numbersEnd returns the end of the first one or two fields of a message if they
// are numbers 1 and 2. Timestamps and versions have no more.
func (m *Message) numbersEnd(raw []byte, at, end int) int {
	if at < end && raw[at] == 1<<3 {
		at = pastVarint(raw, at+1)
	}
	if at > 0 && at < end && raw[at] == 2<<3 && len(m.fields) == 3 {
		at = pastVarint(raw, at+1)
	}
	return at
}

// pastVarint may read beyond raw, but not beyond the slice that Check got.
func pastVarint(raw []byte, at int) int {
	if at+8 <= cap(raw) {
		ends := ^binary.LittleEndian.Uint64(raw[at:at+8]) & 0x8080808080808080
		if ends != 0 {
			return at + 1 + bits.TrailingZeros64(ends)/8
		}
	}
	_, at = longVarint(raw, at)
	return at
}

// rare reads a tag that is not of the common form. It returns the op of the
// field and the position of its value, or stepDone if it has already skipped the
// field.
func (w *walk) rare(m *Message, raw []byte, begin int) (o op, at int) {
	tag, at := uvarint(raw, begin)
	if at < 0 {
		return o, at
	}
	n := numberOf(tag)
	if n <= 0 {
		return o, badTag
	}
	f := m.field(n)
	wire := int(tag & 7)
	switch {
	case f == nil:
		w.newer = true
		return op{step: stepDone}, skip(raw, begin)
	case wire == f.wire:
		return f.op, at
	case wire == wireBytes && f.list && f.scalar():
		return op{step: stepDone}, packedEnd(raw, at)
	}
	w.offset = begin
	w.what = "field has the wrong wire type"
	return o, badTag
}

// packedEnd returns the end of a packed list. As in gogo's code, the last
// element may reach beyond the given length.
func packedEnd(raw []byte, at int) int {
	at, end := span(raw, at)
	if end < 0 {
		return end
	}
	for at >= 0 && at < end {
		_, at = uvarint(raw, at)
	}
	return at
}

// plainEntry recognizes an entry of a map of strings as dockerd writes it: key and value, both shorter
// than 128 bytes.
func plainEntry(e []byte) bool {
	if len(e) < 4 || e[0] != 1<<3|wireBytes || e[1] >= 0x80 {
		return false
	}
	value := 2 + int(e[1])
	if value+1 >= len(e) || e[value] != 2<<3|wireBytes || e[value+1] >= 0x80 {
		return false
	}
	return value+2+int(e[value+1]) == len(e)
}

// mapEntry checks an entry and returns its end. It keeps the first error.
func (w *walk) mapEntry(m *Message, o op, raw []byte, at int) int {
	at, end := span(raw, at)
	if end < 0 || (o.child == noChild && plainEntry(raw[at:end])) {
		return end
	}
	for at < end {
		p, next := entryField(raw, at, end)
		if next < 0 {
			return w.fail(at, next)
		}
		w.newer = w.newer || p.number == 0
		if p.number == 2 && o.child != noChild {
			if bad := w.message(m.children[o.child], raw[:next], p.begin); bad < 0 {
				return bad
			}
		}
		at = next
	}
	return end
}

// fits reports whether the api package can store these valid bytes of a
// duration.
func (f *field) fits(data []byte) bool {
	_, err := f.child.Check(data)
	return err == nil && fitsInt64(secondsAndNanos(data))
}

// fitsInt64 reports whether a duration is valid and fits into an int64 of
// nanoseconds.
func fitsInt64(seconds, nanos int64) bool {
	const maxWholeSeconds = math.MaxInt64 / int64(time.Second)
	if !validDuration(seconds, nanos) || seconds > maxWholeSeconds || seconds < -maxWholeSeconds {
		return false
	}
	total := seconds*int64(time.Second) + nanos
	return nanos == 0 || (total < 0) == (nanos < 0)
}

func (f *field) step() step {
	switch {
	case f.isMap:
		return stepMap
	case f.kind == kindMessage && f.child.isNumbers():
		return stepNumbers
	case f.kind == kindMessage:
		return stepMessage
	case f.kind == kindStdDuration:
		return stepStdDuration
	case f.kind == kindFloat:
		return stepFloat
	case f.scalar():
		return stepVarint
	}
	return stepBytes
}

// isNumbers reports whether the message consists of one or two varints, like
// timestamps and versions.
func (m *Message) isNumbers() bool {
	if len(m.fields) != 2 && len(m.fields) != 3 {
		return false
	}
	for _, f := range m.fields[1:] {
		if f.step() != stepVarint || f.list {
			return false
		}
	}
	return true
}

// wireType returns the usual wire type of the field. A list of numbers may also
// be packed.
func (f *field) wireType() int {
	switch f.step() {
	case stepVarint:
		return wireVarint
	case stepFloat:
		return wire32
	}
	return wireBytes
}
