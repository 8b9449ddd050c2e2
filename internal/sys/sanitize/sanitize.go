// Package sanitize makes untrusted text, such as host names and servers' errors, safe to print.
package sanitize

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text returns one printable line. It escapes other characters, as in \u001b.
func Text(text string) string {
	if strings.IndexFunc(text, unprintable) < 0 && utf8.ValidString(text) {
		return text
	}
	var b strings.Builder
	for _, r := range text { // invalid UTF-8 becomes U+FFFD
		write(&b, r)
	}
	return b.String()
}

func unprintable(r rune) bool { return !unicode.IsPrint(r) }

func write(b *strings.Builder, r rune) {
	if unprintable(r) {
		fmt.Fprintf(b, `\u%04x`, r)
	} else {
		b.WriteRune(r)
	}
}

// Writer escapes control characters, except newlines, tabs and the allowed sequences. It is
// not safe for concurrent use.
type Writer struct {
	to      io.Writer
	allowed [][]byte
	cut     []byte // an incomplete character or sequence from the previous write
}

// NewWriter returns a Writer that allows these control sequences.
func NewWriter(to io.Writer, allowed ...string) *Writer {
	w := &Writer{to: to}
	for _, sequence := range allowed {
		w.allowed = append(w.allowed, []byte(sequence))
	}
	return w
}

// Unwrap returns the underlying writer.
func (w *Writer) Unwrap() io.Writer { return w.to }

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	rest := append(w.cut, p...)
	w.cut = nil
	var b strings.Builder
	for len(rest) > 0 {
		if !utf8.FullRune(rest) || w.begins(rest) {
			w.cut = bytes.Clone(rest)
			break
		}
		n := w.sequence(rest)
		if n > 0 {
			b.Write(rest[:n])
			rest = rest[n:]
			continue
		}
		r, size := utf8.DecodeRune(rest)
		if r == '\n' || r == '\t' {
			b.WriteRune(r)
		} else {
			write(&b, r)
		}
		rest = rest[size:]
	}
	if _, err := io.WriteString(w.to, b.String()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// begins reports whether text is a prefix of an allowed sequence.
func (w *Writer) begins(text []byte) bool {
	return slices.ContainsFunc(w.allowed, func(s []byte) bool { return len(text) < len(s) && bytes.HasPrefix(s, text) })
}

// sequence returns the length of the allowed sequence that starts text.
func (w *Writer) sequence(text []byte) int {
	for _, s := range w.allowed {
		if bytes.HasPrefix(text, s) {
			return len(s)
		}
	}
	return 0
}

// NameOrID returns the argument for a node in a command that the user will copy. count is the number
// of nodes with that host name. It returns id if the name is ambiguous, or has a special meaning to a
// shell or a flag parser. Nodes choose their own names.
func NameOrID(name, id string, count int) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if count > 1 || name == "" || name[0] == '-' || strings.Trim(name, safe) != "" {
		return id
	}
	return name
}

// ShellWord quotes a word for a shell if it needs quotes.
func ShellWord(s string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@%+=:,./_-"
	if s != "" && strings.Trim(s, plain) == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
