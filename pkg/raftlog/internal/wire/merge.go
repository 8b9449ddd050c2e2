package wire

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
)

// Merge returns raw with the changes that lead from before to after. The api package encoded both, so
// they lack the fields from a newer Docker Engine. Those fields stay, except inside a list or a map
// that changed. All three must pass [Message.Check].
func (m *Message) Merge(raw, before, after []byte) []byte {
	before, after = bytes.Clone(before), bytes.Clone(after)
	m.sortMaps(before)
	m.sortMaps(after)
	if bytes.Equal(before, after) {
		return raw
	}
	return m.merge(raw, before, after)
}

func (m *Message) merge(raw, before, after []byte) []byte {
	merged := byNumber(raw)
	old := byNumber(before)
	changed := byNumber(after)
	for number := range m.fields {
		f := m.field(number)
		switch {
		case f == nil || bytes.Equal(old[number], changed[number]):
		case f.isSingleMessage() && merged[number] != nil && changed[number] != nil:
			inner := f.child.merge(Bytes(raw, number), Bytes(before, number), Bytes(after, number))
			head := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(number)<<3|wireBytes), uint64(len(inner)))
			merged[number] = append(head, inner...)
		default:
			merged[number] = changed[number]
		}
	}
	var out []byte
	for _, number := range slices.Sorted(maps.Keys(merged)) {
		out = append(out, merged[number]...)
	}
	return out
}

// sortMaps sorts the entries of all maps in place. The api package writes them one after
// another, in random order.
func (m *Message) sortMaps(raw []byte) {
	for len(raw) > 0 {
		first, rest, err := Next(raw)
		if err != nil {
			return
		}
		f := m.field(first.Number)
		switch {
		case f == nil:
		case f.isMap:
			rest = sortRun(raw, first.Number)
		case f.kind == kindMessage:
			f.child.sortMaps(first.Data)
		}
		raw = rest
	}
}

// sortRun sorts the fields with this number at the start of raw, and returns what follows.
func sortRun(raw []byte, number int) (rest []byte) {
	var entries [][]byte
	for rest = raw; len(rest) > 0; {
		f, next, err := Next(rest)
		if err != nil || f.Number != number {
			break
		}
		entries = append(entries, rest[:len(rest)-len(next)])
		rest = next
	}
	slices.SortFunc(entries, bytes.Compare)
	copy(raw, slices.Concat(entries...))
	return rest
}

// byNumber returns the encoded fields of a message, with their tags.
func byNumber(raw []byte) map[int][]byte {
	fields := map[int][]byte{}
	for len(raw) > 0 {
		f, rest, err := Next(raw)
		if err != nil {
			break
		}
		fields[f.Number] = append(fields[f.Number], raw[:len(raw)-len(rest)]...)
		raw = rest
	}
	return fields
}
