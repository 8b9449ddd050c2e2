package wire

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
)

// Merge returns raw with the changes that lead from before to after. These two are what the api
// package encodes for raw, so they lack the fields of a newer engine. Those fields stay, except
// inside a list or a map that changed. All three must pass [Message.Check].
func (m *Message) Merge(raw, before, after []byte) []byte {
	merged, old, changed := byNumber(raw), byNumber(before), byNumber(after)
	for number := range m.fields {
		f := m.field(number)
		switch {
		case f == nil || bytes.Equal(old[number], changed[number]):
		case f.kind == kindMessage && !f.list && !f.isMap && merged[number] != nil && changed[number] != nil:
			inner := f.child.Merge(Bytes(raw, number), Bytes(before, number), Bytes(after, number))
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
