// Package textfile reads small text files, such as keys, certificates and settings.
//
// It reads at most a megabyte, because a mistyped path may lead to a disk. It decodes files
// as people save them: in UTF-8 (Notepad) or UTF-16 (PowerShell's >) with a byte-order mark, and
// with the line ends of any system.
package textfile

import (
	"bytes"
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Normalize returns a copy of data as UTF-8 with \n line ends and without byte-order
// marks. Bytes of other encodings stay as they are. Use it for files whose values are
// ASCII, such as keys: there, an umlaut in a comment does no harm.
func Normalize(data []byte) []byte {
	// The newline that echo >> adds to a file in UTF-16 is a single byte, which would decode as U+FFFD.
	var added []byte
	if last := len(data) - 1; last%2 == 0 && data[last] == '\n' {
		data, added = data[:last], data[last:]
	}
	data, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), data) // these decoders never fail
	data = append(data, added...)

	data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	// Files that were joined with cat have a byte-order mark at the start of each part.
	return bytes.ReplaceAll(data, []byte("\n\uFEFF"), []byte("\n"))
}

// Decode is Normalize for files whose values may be any text. It does not guess among Latin-1 and
// similar encodings: such a file is an *EncodingError.
func Decode(data []byte) ([]byte, error) {
	text := Normalize(data)
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			return nil, &EncodingError{Line: number}
		}
	}
	return text, nil
}

// Lines yields the lines of a file with their numbers, from 1. It normalizes the file,
// trims each line, and skips blank lines and comments.
func Lines(file []byte) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range strings.Split(string(Normalize(file)), "\n") {
			line = strings.TrimSpace(line)
			if line != "" && !strings.HasPrefix(line, "#") && !yield(i+1, line) {
				return
			}
		}
	}
}

// EncodingError names the first line that is not UTF-8. It does not quote the file.
type EncodingError struct {
	Line int // from 1
}

func (e *EncodingError) Error() string {
	return fmt.Sprintf("line %d: a character is not UTF-8, perhaps an umlaut in Latin-1: save the file as UTF-8", e.Line)
}
