// Package textforms writes a text as editors, Windows and spreadsheets save it.
package textforms

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Encodings returns the same text in each encoding and with each line end, by name.
func Encodings(text string) map[string][]byte {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string][]byte{
		"plain":           []byte(text),
		"CRLF":            []byte(crlf),
		"CR":              []byte(strings.ReplaceAll(text, "\n", "\r")),
		"byte-order mark": []byte("\uFEFF" + text),
		"Notepad":         []byte("\uFEFF" + crlf),
		"PowerShell":      toUTF16("\uFEFF"+crlf, binary.LittleEndian),
		"UTF-16BE":        toUTF16("\uFEFF"+text, binary.BigEndian),
	}
}

// All returns Encodings, and forms with the white space that people leave in a file.
func All(text string) map[string][]byte {
	forms := Encodings(text)
	forms["no last newline"] = []byte(strings.TrimSuffix(text, "\n"))
	forms["blank lines"] = []byte("\n \n" + text + "\n  \n")
	forms["trailing spaces"] = []byte(strings.ReplaceAll(text, "\n", "  \n"))
	forms["indented"] = []byte("  " + strings.ReplaceAll(text, "\n", "\n  "))
	return forms
}

func toUTF16(text string, order binary.AppendByteOrder) []byte {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}
