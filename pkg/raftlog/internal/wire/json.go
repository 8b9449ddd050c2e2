package wire

// AppendJSON renders raw in the JSON form of protobuf, like gogo's jsonpb: names in lowerCamelCase,
// enums as names, bytes in base64, 64-bit integers as strings, without fields that are zero. Fields
// are in the order of their numbers, maps in the order of their keys. Fields that Message does not
// know are omitted. A google.protobuf.Any is {"@type": url, "@value": its bytes}. Secrets are
// [Redacted] unless reveal is true; environment variables keep their names.
//
// Errors are of type [*Error]: those of [Message.Check], and timestamps and durations out of range. On
// an error dst is returned unchanged.
func (m *Message) AppendJSON(dst, raw []byte, reveal bool) ([]byte, error) {
	p := printer{reveal: reveal}
	out := p.message(dst, m, raw)
	if p.untidy {
		if _, err := m.Check(raw); err != nil {
			return dst, err
		}
		p = printer{reveal: reveal, careful: true}
		out = p.message(out[:len(dst)], m, raw)
	}
	if p.what != "" {
		return dst, &Error{Offset: -1, What: p.what}
	}
	return out, nil
}

// printer renders unchecked bytes that have the form dockerd writes: all fields in order and of their
// wire types, singular fields only once. If it finds another form it sets untidy, and its output is
// useless. A careful printer accepts everything that Check accepts, but needs checked bytes.
type printer struct {
	reveal  bool
	careful bool
	untidy  bool
	what    string // the first value without a JSON form
}

func (p *printer) fail(dst []byte, what string) []byte {
	if p.what == "" {
		p.what = what
	}
	return dst
}

// setUntidy marks input that only a careful printer can render.
func (p *printer) setUntidy(dst []byte) []byte {
	p.untidy = true
	return dst
}

func (p *printer) message(dst []byte, m *Message, raw []byte) []byte {
	if m.form != formObject && !p.careful {
		if _, err := m.Check(raw); err != nil {
			return p.setUntidy(dst)
		}
	}
	switch m.form {
	case formTimestamp:
		return p.timestamp(dst, raw)
	case formDuration:
		return p.duration(dst, raw)
	case formWrapper:
		return p.wrapper(dst, m, raw)
	case formAny:
		return p.any(dst, m, raw)
	}
	return p.object(append(dst, '{'), m, raw)
}

func (p *printer) object(dst []byte, m *Message, raw []byte) []byte {
	number := 0
	if p.careful || m.mixed {
		dst, number = p.sorted(dst, m, raw)
	} else {
		dst, number = p.fields(dst, m, number, raw)
	}
	dst = p.absent(dst, m, number, len(m.fields))
	return append(dst, '}')
}

// sorted renders fields that may be in any order.
func (p *printer) sorted(dst []byte, m *Message, raw []byte) ([]byte, int) {
	var few [fewFields]run
	runs, ok := m.split(few[:0], raw)
	switch {
	case !ok && p.careful:
		runs = m.runs(few[:0], raw)
	case !ok:
		return p.setUntidy(dst), 0
	}
	number := 0
	for _, r := range runs {
		if r.f != nil {
			dst, number = p.fields(dst, m, number, r.raw)
		}
	}
	return dst, number
}

// fewFields is enough for most messages. Larger ones allocate.
const fewFields = 16

// fields renders the fields that follow the given number, and returns the number
// of the last one.
func (p *printer) fields(dst []byte, m *Message, number int, raw []byte) ([]byte, int) {
	for at := 0; at < len(raw); {
		tag, begin, end := head(raw, at)
		previous := number
		if number = tag >> 3; end < 0 || number <= previous {
			return p.setUntidy(dst), number
		}
		if number > previous+1 {
			dst = p.absent(dst, m, previous, number)
		}
		f := m.field(number)
		switch {
		case f == nil:
		case tag&7 != f.wire && !p.careful:
			return p.setUntidy(dst), number
		case f.isMap:
			dst, end = p.mapValue(dst, f, raw, at)
		case f.list:
			dst, end = p.list(dst, f, raw, at)
		default:
			dst = p.single(dst, f, tag&7, raw[begin:end])
		}
		at = end
	}
	return dst, number
}

// absent renders the messages between two fields that JSON always shows, even if
// they are missing.
func (p *printer) absent(dst []byte, m *Message, after, before int) []byte {
	for _, number := range m.always {
		if after < number && number < before {
			f := &m.fields[number]
			dst = p.message(label(dst, f), f.child, nil)
		}
	}
	return dst
}

// single renders a field with its name from its encoded value.
func (p *printer) single(dst []byte, f *field, wire int, data []byte) []byte {
	v := uint64(0)
	if wire != wireBytes {
		v = number(wire, data)
		data = nil
	}
	if f.kind == kindStdDuration && !p.careful && !f.fits(data) {
		return p.setUntidy(dst)
	}
	if f.isOmitted(v, data) {
		return dst
	}
	return p.value(label(dst, f), f, v, data)
}

// label appends the name of a field, after a comma if needed. No value ends in
// an opening brace.
func label(dst []byte, f *field) []byte {
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(dst, f.label...)
}

// isOmitted reports zero values that JSON does not show.
func (f *field) isOmitted(v uint64, data []byte) bool {
	if f.oneof != 0 {
		return false
	}
	switch f.kind {
	case kindMessage, kindBytes:
		return false
	case kindString:
		return len(data) == 0
	case kindFloat:
		return float(v) == 0
	case kindStdDuration:
		seconds, nanos := secondsAndNanos(data)
		return seconds == 0 && nanos == 0
	case kindInt64, kindUint64, kindBool:
		return v == 0
	}
	return uint32(v) == 0
}

// list renders the fields of a list that begins at a position, and returns their
// end. It omits an empty packed list.
func (p *printer) list(dst []byte, f *field, raw []byte, at int) ([]byte, int) {
	start := len(dst)
	dst = append(label(dst, f), '[')
	open := len(dst)
	for at < len(raw) {
		tag, begin, end := head(raw, at)
		if end < 0 || tag>>3 != f.number {
			break
		}
		if tag&7 != f.wire && !p.careful {
			return p.setUntidy(dst), len(raw)
		}
		if f.scalar() {
			dst = p.numbers(dst, f, raw[begin:end])
		} else {
			dst = append(p.value(dst, f, 0, raw[begin:end]), ',')
		}
		at = end
	}
	if len(dst) == open {
		return dst[:start], at
	}
	dst[len(dst)-1] = ']'
	return dst, at
}

// numbers renders one field of a list, packed or not, with a comma after each
// element.
func (p *printer) numbers(dst []byte, f *field, data []byte) []byte {
	for at := 0; at < len(data); {
		var v uint64
		if v, at = uvarint(data, at); at < 0 { // it is longer than its field
			return p.setUntidy(dst)
		}
		dst = append(p.value(dst, f, v, nil), ',')
	}
	return dst
}

// scalar reports whether the value is encoded as a varint.
func (f *field) scalar() bool { return f.kind < kindFloat }
