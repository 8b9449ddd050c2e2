package wire

import (
	"bytes"
	"slices"
)

// Change is one field that differs between two versions of a message.
type Change struct {
	// Path consists of the names in the JSON form, keys of maps and, for a list,
	// the index or the name of an environment variable: spec task container env
	// HOME.
	Path []string
	// Before and After are the JSON of the value, "" if it is absent or zero. For
	// secrets both are [Redacted] and look the same.
	Before, After string
}

// UnknownFields ends the path of a Change in fields that Message does not know.
// Such a Change has no values.
const UnknownFields = "(unknown fields)"

// Changes compares two versions of a message in the order of their field numbers. It compares maps by
// key and environment variables by name, in any order. It compares lists of equal length element by
// element; for other lists it returns the elements that only one list has, with their index there. A
// message that only one side has is one Change. Changed secrets are returned too, as [Redacted] unless
// reveal is true.
//
// It does not check parts that are equal byte for byte, so errors, of type [*Error], concern only
// parts that differ.
func (m *Message) Changes(before, after []byte, reveal bool) ([]Change, error) {
	return m.ChangesIn(nil, before, after, reveal)
}

// Fields selects some fields of a message; nil selects all.
type Fields []Wanted

// Wanted selects a field by its number, and some of its fields if it is a
// message.
type Wanted struct {
	Number int
	Below  Fields
}

func (some Fields) find(number int) (below Fields, wanted bool) {
	for i := range some {
		if some[i].Number == number {
			return some[i].Below, true
		}
	}
	return nil, some == nil
}

// ChangesIn is Changes for some fields only.
func (m *Message) ChangesIn(some Fields, before, after []byte, reveal bool) ([]Change, error) {
	if bytes.Equal(before, after) {
		return nil, nil
	}
	d := shapes().differs.Get().(*differ)
	defer shapes().differs.Put(d)
	d.begin(reveal)
	d.message(m, some, before, after, true)
	if d.err != nil {
		return nil, firstError(d.err, m, before, after)
	}
	if d.show.what != "" {
		return nil, &Error{Offset: -1, What: d.show.what}
	}
	return d.changes(), nil
}

// firstError adds the offset to an error by checking the whole messages again.
func firstError(err error, m *Message, raws ...[]byte) error {
	for _, raw := range raws {
		if _, err := m.Check(raw); err != nil {
			return err
		}
	}
	return err
}

// differ compares two messages. Its slices are reused.
type differ struct {
	show  printer // for the result
	full  printer // for comparing
	path  []string
	a, b  []byte // buffers for values
	all   []changeEnd
	names []string
	texts []byte
	err   error
}

func (d *differ) begin(reveal bool) {
	d.show = printer{reveal: reveal, careful: true}
	d.full = printer{reveal: true, careful: true}
	d.err = nil
	d.path = d.path[:0]
	d.all = d.all[:0]
	d.names = d.names[:0]
	d.texts = d.texts[:0]
}

// message compares some fields of two messages. top is true for the outermost
// messages, which are not checked yet.
func (d *differ) message(m *Message, some Fields, before, after []byte, top bool) {
	var fewA, fewB [fewFields]run
	a := d.runs(m, fewA[:0], before, top)
	b := d.runs(m, fewB[:0], after, top)
	unknown := false
	for d.err == nil && len(a)+len(b) > 0 {
		number := lowest(a, b)
		below, wanted := some.find(number)
		var f *field
		var x, y []byte
		if len(a) > 0 && a[0].number == number {
			f, x, a = a[0].f, a[0].raw, a[1:]
		}
		if len(b) > 0 && b[0].number == number {
			f, y, b = b[0].f, b[0].raw, b[1:]
		}
		switch {
		case !wanted || bytes.Equal(x, y):
		case (top && !d.check(m, x)) || (top && !d.check(m, y)):
			return
		case f == nil:
			unknown = true
		default:
			d.field(f, below, x, y)
		}
	}
	if unknown {
		d.addChange(UnknownFields, nil, nil)
	}
}

// lowest returns the lower number of the first fields.
func lowest(a, b []run) int {
	switch {
	case len(b) == 0:
		return a[0].number
	case len(a) == 0:
		return b[0].number
	}
	return min(a[0].number, b[0].number)
}

func (d *differ) runs(m *Message, few []run, raw []byte, top bool) []run {
	runs, ok := m.split(few, raw)
	if ok || (top && !d.check(m, raw)) {
		return runs
	}
	return m.runs(few, raw)
}

func (d *differ) check(m *Message, raw []byte) bool {
	if _, err := m.Check(raw); err != nil {
		d.err = err
		return false
	}
	return true
}

// field compares a field that differs between two messages.
func (d *differ) field(f *field, some Fields, before, after []byte) {
	d.path = append(d.path, f.name)
	switch {
	case f.isMap:
		d.maps(f, before, after)
	case f.env:
		d.variables(f, before, after)
	case f.list:
		d.lists(f, before, after)
	default:
		d.single(f, some, before, after)
	}
	d.path = d.path[:len(d.path)-1]
}

func (d *differ) single(f *field, some Fields, before, after []byte) {
	x, hasX := only(before)
	y, hasY := only(after)
	if f.isObject() && ((hasX && hasY) || f.always) {
		d.message(f.child, some, x.Data, y.Data, false)
		return
	}
	hasX, hasY = hasX && !f.isOmitted(x.Varint, x.Data), hasY && !f.isOmitted(y.Varint, y.Data)
	d.values(f, &x, &y, hasX, hasY)
}

func only(raw []byte) (f Field, ok bool) {
	if len(raw) == 0 {
		return f, false
	}
	f, at := next(raw)
	return f, at > 0
}

func (f *field) isObject() bool { return f.kind == kindMessage && f.child.form == formObject }

// isOpen reports whether a field never contains a secret.
func (f *field) isOpen() bool {
	return !f.secret && (f.child == nil || f.child.form == formTimestamp || f.child.form == formDuration)
}

// values adds a change if two values differ.
func (d *differ) values(f *field, x, y *Field, hasX, hasY bool) {
	if !hasX && !hasY {
		return
	}
	if hasX == hasY && f.kind == kindString && bytes.Equal(x.Data, y.Data) {
		return
	}
	d.a = d.a[:0]
	d.b = d.b[:0]
	if hasX {
		d.a = d.full.value(d.a, f, x.Varint, x.Data)
	}
	if hasY {
		d.b = d.full.value(d.b, f, y.Varint, y.Data)
	}
	switch {
	case f.kind != kindString && bytes.Equal(d.a, d.b):
		d.unknownIn(f, x.Data, y.Data)
	case d.show.reveal || f.isOpen():
		d.addChange("", d.a, d.b)
	default:
		d.a = d.text(d.a[:0], f, x, hasX)
		d.b = d.text(d.b[:0], f, y, hasY)
		d.addChange("", d.a, d.b)
	}
}

// text returns the JSON of a value with redacted secrets.
func (d *differ) text(dst []byte, f *field, w *Field, has bool) []byte {
	if !has {
		return dst
	}
	return d.show.value(dst, f, w.Varint, w.Data)
}

// unknownIn compares the parts of two messages that their JSON does not show.
func (d *differ) unknownIn(f *field, x, y []byte) {
	if f.child == nil || bytes.Equal(x, y) {
		return
	}
	if !bytes.Equal(f.child.unknown(x), f.child.unknown(y)) {
		d.addChange(UnknownFields, nil, nil)
	}
}

// unknown returns the fields that Message does not know.
func (m *Message) unknown(raw []byte) []byte {
	var all []byte
	for _, r := range m.runs(nil, raw) {
		if r.f == nil {
			all = append(all, r.raw...)
		}
	}
	return all
}

// changeEnd records where the path of a Change ends in differ.names, and its values in differ.texts.
type changeEnd struct{ names, before, after int }

// addChange adds a change at the current path, or at one name below it.
func (d *differ) addChange(name string, before, after []byte) {
	d.names = append(d.names, d.path...)
	if name != "" {
		d.names = append(d.names, name)
	}
	d.texts = append(d.texts, before...)
	middle := len(d.texts)
	d.texts = append(d.texts, after...)
	d.all = append(d.all, changeEnd{len(d.names), middle, len(d.texts)})
}

// changes builds the result. All changes share one text and one list of names.
func (d *differ) changes() []Change {
	changes := make([]Change, len(d.all))
	names := slices.Clone(d.names)
	texts := string(d.texts)
	var from changeEnd
	for i, to := range d.all {
		path := names[from.names:to.names:to.names]
		changes[i] = Change{path, texts[from.after:to.before], texts[to.before:to.after]}
		from = to
	}
	return changes
}
