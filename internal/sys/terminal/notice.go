package terminal

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// noticeMutex keeps the notices and the steps of concurrent work apart.
var noticeMutex sync.Mutex

// Notice prints a step or a warning on Err, and may be called concurrently. On a terminal, it wraps the text. There, an
// earlier text followed by an amount, as in "copying: 1.0 MB of 2.0 MB", is updated in place.
func (s *Streams) Notice(text string) { s.notice("", text) }

func (s *Streams) notice(prefix, text string) {
	noticeMutex.Lock()
	defer noticeMutex.Unlock()
	if s.console == nil || !s.console.showTransfer(text) {
		fmt.Fprint(s.Err, s.ErrScreen.Message(prefix, text))
	}
}

// Message returns a text after its prefix, such as "warning: ". On a terminal, it wraps each line of the text as Field does.
// It does not escape control characters.
func (c Screen) Message(prefix, text string) string { return c.message(prefix, text, isNoCommand) }

// Hint is Message for a text as for Advice.
func (c Screen) Hint(text string) string { return c.message("hint: ", text, isAnyCommand) }

func (c Screen) message(prefix, text string, isCommand func(string) bool) string {
	if c.Columns == 0 {
		return prefix + text + "\n"
	}
	var b strings.Builder
	for line := range strings.SplitSeq(text, "\n") {
		words := strings.TrimLeft(line, " ")
		prefix += strings.TrimSuffix(line, words)
		indent := max(len(prefix), len(commandIndent))
		if utf8.RuneCountInString(prefix+words) > c.Columns || commandToRun.MatchString(words) {
			words = strings.Join(wrapAroundCommands(words, c.Columns-indent, isCommand), "\n"+strings.Repeat(" ", indent))
		}
		b.WriteString(prefix + words + "\n")
		prefix = ""
	}
	return b.String()
}

// Logger returns the logger of a command. It logs warnings and errors, and everything if s.Verbose is set. Otherwise,
// a terminal gets notices in place of structured lines.
func (s *Streams) Logger() *slog.Logger {
	switch {
	case s.Verbose:
		return slog.New(slog.NewTextHandler(s.Err, &slog.HandlerOptions{Level: slog.LevelDebug}))
	case s.Terminal:
		return slog.New(noticeHandler{streams: s})
	default:
		return slog.New(slog.NewTextHandler(s.Err, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
}

type noticeHandler struct {
	streams *Streams
	attrs   []slog.Attr
}

func (noticeHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (h noticeHandler) WithGroup(string) slog.Handler { return h }

func (h noticeHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return noticeHandler{h.streams, slices.Concat(h.attrs, attrs)}
}

func (h noticeHandler) Handle(_ context.Context, r slog.Record) error {
	text := "warning: " + r.Message
	if r.Level >= slog.LevelError {
		text = "error: " + r.Message
	}
	cause := ""
	for _, a := range slices.Concat(h.attrs, slices.Collect(r.Attrs)) {
		if a.Key == "err" || a.Key == "error" {
			cause += fmt.Sprintf(": %v", a.Value.Resolve())
		} else {
			text += fmt.Sprintf(" (%s %v)", a.Key, a.Value.Resolve())
		}
	}
	// Indent continuation lines, so that untrusted text cannot imitate our own output.
	h.streams.Notice(strings.ReplaceAll(text+cause, "\n", "\n  "))
	return nil
}
