package notify

import (
	"net/http"
	"strconv"
	"strings"
)

// reason explains in our own words why a message was not accepted. The library's
// text may contain the URL with its password. It returns "" for no error.
func reason(err error) string {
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
		{"server gave HTTP response to HTTPS client", "it does not support TLS"},
		{"first record does not look like a TLS handshake", "it does not support TLS"},
		{"deadline exceeded", timedOut},
		{"Client.Timeout", timedOut},
		{"i/o timeout", timedOut},
		{"not support STARTTLS", "it offers no TLS"},
		{errRedirect.Error(), "it redirects to a page that does not take the message: check the URL"},
		{"stopped after 10 redirects", "it redirects too many times"},
	} {
		if strings.Contains(text, known.has) {
			return known.message
		}
	}
	if strings.Contains(text, "EOF") {
		return "it closed the connection"
	}
	return "the cause is unknown: check the URL and the server's log"
}

const (
	timedOut  = "it did not answer in time"
	wrongForm = "its service needs another URL format. See shoutrrr.nickfedor.com"
	// permanently is appended to the reason if a retry would be refused too. It is part of the protocol between an agent
	// and its child, which may be of different releases, so it must not change.
	permanently = " (" + refusal + ")"
	refusal     = "a permanent refusal"
)

func answered(status int) string {
	return strings.TrimSpace("it answered " + strconv.Itoa(status) + " " + http.StatusText(status))
}

// isPermanent reports whether the same request would get this HTTP status again.
func isPermanent(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusMisdirectedRequest, http.StatusLocked,
		http.StatusTooEarly, http.StatusTooManyRequests:
		return false
	}
	return status >= http.StatusBadRequest && status <= http.StatusUnavailableForLegalReasons
}
