// Package wire reads swarmkit's messages in their encoded form: it checks them,
// renders them as JSON with redacted secrets and compares them, without decoding
// them into the types of swarmkit's api package.
//
// [Type] returns the shape of a message. It is built once from the descriptors
// that the api package registers. [Message.Check] accepts exactly the bytes that
// the Unmarshal methods of that package accept. Everything is safe for
// concurrent use.
package wire

import "fmt"

// Message is the shape of a message type below certain parents: the same type
// can contain secrets below one parent and none below another.
type Message struct {
	name   string
	form   form
	fields []field // by number; unused numbers have kindUnknown
	always []int   // numbers of the fields that JSON always shows
	mixed  bool    // gogo does not write its fields in order

	// The fields that Check needs are next to each other. ops is indexed by tags
	// of one byte.
	ops      [256]op
	children []*Message
}

// form distinguishes messages that JSON does not show as an object.
type form uint8

const (
	formObject form = iota
	formTimestamp
	formDuration
	formWrapper
	formAny
)

type kind uint8

const (
	kindUnknown kind = iota
	kindBool
	kindInt32
	kindInt64
	kindUint32
	kindUint64
	kindEnum
	kindFloat
	kindString
	kindBytes
	kindMessage
	kindStdDuration // a duration that the api package keeps as time.Duration
)

// field is the shape of one field. The parts that rendering always needs come
// first.
type field struct {
	label     string // "name":
	child     *Message
	kind      kind // for a map, the kind of its values
	list      bool
	isMap     bool // keys are strings
	always    bool // a message that is never nil in the api package
	oneof     uint8
	secret    bool
	env       bool // NAME=value with a secret value
	op        op
	wire      int
	number    int
	enumNames []enumName // of an enum
	name      string     // in JSON
	shown     *field     // for labels that are not secret, see forKey
}

// enumName is the quoted name of an enum value.
type enumName struct {
	value int32
	text  string
}

// step is what Check does with a field.
type step uint8

const (
	stepRare step = iota // unknown, or needs special handling
	stepBytes
	stepVarint
	stepMessage
	stepNumbers // a message of only one or two varints
	stepMap
	stepFloat
	stepStdDuration
	stepDone // rare has skipped it
)

// op describes what Check does with a tag.
type op struct {
	step  step
	child uint8 // index in children for a message or the values of a map
}

const noChild = 0xff

// The wire types.
const (
	wireVarint = 0
	wire64     = 1
	wireBytes  = 2
	wireGroup  = 3
	wireEnd    = 4
	wire32     = 5
)

// maxDepth limits how deep messages nest. swarmkit's messages have fewer than 12 levels.
const maxDepth = 16

// field returns nil for an unknown number.
func (m *Message) field(number int) *field {
	if number >= len(m.fields) || m.fields[number].kind == kindUnknown {
		return nil
	}
	return &m.fields[number]
}

// Error reports where bytes are not a message of the expected type.
type Error struct {
	// Offset is the first byte of the damaged field in the input, -1 if unknown.
	Offset int
	// What briefly describes the problem.
	What string
}

func (e *Error) Error() string {
	if e.Offset < 0 {
		return "decode message: " + e.What
	}
	return fmt.Sprintf("decode message: offset %d: %s", e.Offset, e.What)
}

// Part is a fast [Next] for common fields: a number below 16, and a varint or
// bytes. It returns the tag, and where the value begins and ends. For all other
// and malformed fields it returns zeros; use [Next] for these.
func Part(raw []byte, at int) (tag byte, begin, end int) {
	if at >= len(raw) || raw[at] >= 0x80 || raw[at] < 1<<3 {
		return 0, 0, 0
	}
	switch raw[at] & 7 {
	case wireVarint:
		begin, end = at+1, pastVarint(raw, at+1)
	case wireBytes:
		begin, end = span(raw, at+1)
	}
	if end <= 0 || end > len(raw) {
		return 0, 0, 0
	}
	return raw[at], begin, end
}
