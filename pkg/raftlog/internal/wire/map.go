package wire

import (
	"bytes"
	"slices"
)

// mapValue renders the entries of a map that begins at a position, and returns their end. dockerd
// writes them in any order; it sorts them by key.
func (p *printer) mapValue(dst []byte, f *field, raw []byte, at int) ([]byte, int) {
	if f.child != nil && !p.careful { // with duplicate keys, the first value must be valid too
		return p.setUntidy(dst), len(raw)
	}
	var few [8]entry
	entries, end := f.entries(few[:0], raw, at)
	if end < 0 { // an entry is longer than its field
		return p.setUntidy(dst), len(raw)
	}
	dst = append(label(dst, f), '{')
	for i := range entries {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(appendString(dst, entries[i].key), ':')
		dst = p.entryValue(dst, f, &entries[i])
	}
	return append(dst, '}'), end
}

func (p *printer) entryValue(dst []byte, f *field, e *entry) []byte {
	if f.kind == kindMessage && !e.valued {
		return append(dst, "null"...)
	}
	return p.value(dst, f.forKey(e.key), 0, e.value)
}

// entries appends the entries of a map that begins at a position, sorted by key.
// Of duplicate keys the last counts. It returns their end, or a negative error.
func (f *field) entries(all []entry, raw []byte, at int) ([]entry, int) {
	inOrder := true
	for at < len(raw) {
		tag, begin, end := head(raw, at)
		if end < 0 || tag>>3 != f.number {
			break
		}
		e, ok := readEntry(raw[:end], begin, end)
		if !ok {
			return all, cutOff
		}
		if n := len(all); n > 0 && bytes.Compare(all[n-1].key, e.key) >= 0 {
			inOrder = false
		}
		all = append(all, e)
		at = end
	}
	if !inOrder {
		all = sortEntries(all)
	}
	return all, at
}

func sortEntries(entries []entry) []entry {
	slices.SortStableFunc(entries, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
	kept := entries[:0]
	for i := range entries {
		if i+1 < len(entries) && bytes.Equal(entries[i].key, entries[i+1].key) {
			continue
		}
		kept = append(kept, entries[i])
	}
	return kept
}
