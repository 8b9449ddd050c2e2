package wire

// part is a key (number 1), a value (number 2), or an unexpected field of a map
// entry (number 0).
type part struct{ number, begin int }

// entryField reads one field of an entry like gogo's code, and returns its end.
// It ignores the wire types of key and value. Both may reach beyond the entry,
// but not beyond the message.
func entryField(raw []byte, at, end int) (part, int) {
	tag, next := uvarint(raw, at)
	if next < 0 {
		return part{}, next
	}
	number := numberOf(tag)
	if number != 1 && number != 2 {
		next = skip(raw, at)
		if next > end {
			return part{}, cutOff
		}
		return part{}, next
	}
	begin, next := span(raw, next)
	return part{number, begin}, next
}

// entry is an entry of a map. valued is false for an entry without a value; if values are messages,
// the api package then has nil.
type entry struct {
	key, value []byte
	valued     bool
	unknown    bool // it has fields other than key and value
}

// readEntry reads an entry. If it has several keys or values, the last ones
// count.
func readEntry(raw []byte, at, end int) (e entry, ok bool) {
	if plainEntry(raw[at:end]) {
		value := at + 2 + int(raw[at+1])
		return entry{key: raw[at+2 : value], value: raw[value+2 : end], valued: true}, true
	}
	for at < end {
		p, next := entryField(raw, at, end)
		if next < 0 {
			return e, false
		}
		switch p.number {
		case 0:
			e.unknown = true
		case 1:
			e.key = raw[p.begin:next]
		case 2:
			e.value = raw[p.begin:next]
			e.valued = true
		}
		at = next
	}
	return e, true
}
