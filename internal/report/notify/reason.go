package notify

import (
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// reason explains in our own words why a message was not accepted. The library's
// text may contain the URL with its password. It returns "" for no error.
func reason(err error, raw string) string {
	if err == nil {
		return ""
	}
	text := err.Error()
	for _, known := range []struct{ has, message string }{
		{"connection refused", "the connection was refused"},
		{"no such host", "there is no such host"},
		{"no route to host", "there is no route to it"},
		{"network is unreachable", "there is no route to it"},
		{"connection reset", "it closed the connection"},
		{"certificate", "its certificate is not trusted"},
		{"server gave HTTP response to HTTPS client", "it speaks no TLS"},
		{"first record does not look like a TLS handshake", "it speaks no TLS"},
		{"deadline exceeded", timedOut},
		{"Client.Timeout", timedOut},
		{"i/o timeout", timedOut},
		{"StartTLS", "it offers no TLS"},
		{errRedirect.Error(), "it redirects to a page that does not take the message: check the URL"},
		{"stopped after 10 redirects", "it redirects without end"},
	} {
		if strings.Contains(text, known.has) {
			return known.message
		}
	}
	if code := answerCode(text, raw); code != 0 {
		return strings.TrimSpace("it answered " + strconv.Itoa(code) + " " + http.StatusText(code))
	}
	if strings.Contains(text, "EOF") {
		return "it closed the connection"
	}
	return "the cause is unknown: check the URL and the server's log"
}

const timedOut = "it did not answer in time"

// answerCode returns the HTTP or SMTP code with which a server refused, or 0. It
// ignores numbers in the URL.
func answerCode(text, raw string) int {
	for _, piece := range urlParts(raw) {
		text = strings.ReplaceAll(text, piece, "")
	}
	code, err := strconv.Atoi(regexp.MustCompile(`\b[45]\d\d\b`).FindString(text))
	if err != nil {
		return 0
	}
	return code
}

// urlParts returns all parts of a URL, encoded and decoded.
func urlParts(raw string) []string {
	split := func(text string) []string {
		return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(":/?#[]@!$&'()*+,;=", r) })
	}
	all := split(raw)
	if decoded, err := url.QueryUnescape(raw); err == nil {
		all = append(all, split(decoded)...)
	}
	return all
}
