// Package web renders a health.Report as one HTML page that needs
// no script and no other file.
//
// The agent serves [Handler] only to this machine. All texts in a report are untrusted: they
// come from nodes, stores and logs.
package web

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"html/template"
	"net/http"
	"strconv"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

//go:embed page.html parts.html runbook.html
var templates embed.FS

//go:embed page.css
var style string

// The script only keeps an open page fresh.
//
//go:embed page.js
var script string

// Handler serves the latest report for GET and HEAD. latest must be quick and safe for
// concurrent use. While it returns nil, the status is 503.
func Handler(latest func() *health.Report) http.Handler {
	t := template.Must(template.ParseFS(templates, "*.html"))
	policy := policy()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setSecurityHeaders(w.Header(), policy)
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			http.Error(w, "the status page is read-only: use GET", http.StatusMethodNotAllowed)
			return
		}
		report := latest()
		code := http.StatusOK
		if report == nil {
			code = http.StatusServiceUnavailable
		}
		var b bytes.Buffer
		if err := t.ExecuteTemplate(&b, "page.html", show(report, time.Now())); err != nil {
			http.Error(w, "write the status page: "+err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Length", strconv.Itoa(b.Len()))
		w.WriteHeader(code)
		// The write fails only if the client has disconnected.
		_, _ = w.Write(b.Bytes())
	})
}

func setSecurityHeaders(h http.Header, policy string) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Permissions-Policy", "camera=(), geolocation=(), microphone=()")
	h.Set("Cache-Control", "no-store")
}

// policy returns the content security policy. It allows this package's style and script
// by their hashes, the icon in the head, and the script's reload of the page.
func policy() string {
	return "default-src 'none'; style-src '" + hash(style) + "'; script-src '" + hash(script) +
		"'; img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

func hash(source string) string {
	sum := sha256.Sum256([]byte(source))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}
