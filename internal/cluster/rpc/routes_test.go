package rpc

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Some requests are allowed for peers, others only on this machine.
func TestWhoMayAskWhat(t *testing.T) {
	s := newSwarm(t)
	socket := t.TempDir() + "/agent.sock"
	a := s.serve(ServerOptions{
		Identity: s.identity(m1), Listen: "127.0.0.1:0", Socket: socket, Plain: "127.0.0.1:0",
		Local: map[string]http.Handler{"GET /metrics": text("metrics"), "GET /": text("page"), "GET /debug/pprof/": text("profile")},
	}, defaultLimits())
	pair := s.ca.issue(node{})
	overTLS := &http.Client{Transport: &http.Transport{DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
		return tls.Dial("tcp", a.Addrs()[0].String(), showing(pair))
	}}}
	overSocket := &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", socket)
	}}}
	plain := a.Addrs()[2].String()
	for _, c := range []struct {
		request             string
		peer, socket, plain int
	}{
		{"GET /v1/local", 200, 200, 404},
		{"POST /v1/backup", 200, 200, 405},
		{"GET /v1/report", 404, 200, 404},
		{"POST /v1/run?schedule=a", 404, 200, 405},
		{"GET /metrics", 404, 200, 200},
		{"GET /", 404, 200, 200},
		{"GET /anything", 404, 200, 200},
		{"POST /", 404, 405, 405},
		{"GET /v1/anything", 404, 404, 404},
		{"DELETE /v1/local", 405, 405, 405},
		{"GET /v1/backup", 405, 405, 404},
		{"GET /debug", 404, 404, 404},
		{"GET /debug/vars", 404, 404, 404},
		{"GET /debug/pprof/heap", 404, 200, 404},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		got := [3]int{
			status(t, overTLS, method, "https://m1"+path),
			status(t, overSocket, method, "http://m1"+path),
			status(t, http.DefaultClient, method, "http://"+plain+path),
		}
		if want := [3]int{c.peer, c.socket, c.plain}; got != want {
			t.Errorf("%s: answered %v, want %v", c.request, got, want)
		}
	}
	overTLS.CloseIdleConnections()
	overSocket.CloseIdleConnections()
}

func status(t *testing.T, c *http.Client, method, url string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader([]byte(`{"mode":"hot"}`)))
	require.NoError(t, err)
	if method == http.MethodGet || strings.Contains(url, "/v1/run") {
		req.Body, req.ContentLength = http.NoBody, 0
	}
	resp, err := c.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	return resp.StatusCode
}

// Paths below /debug are not served without their own pattern, even if the status page matches all
// paths.
func TestNoDebugUnlessConfigured(t *testing.T) {
	s := newSwarm(t)
	socket := t.TempDir() + "/agent.sock"
	s.serve(ServerOptions{Socket: socket, Local: map[string]http.Handler{"GET /": text("page")}}, defaultLimits())
	for _, path := range []string{"/debug", "/debug/", "/debug/pprof/", "/debug/vars", "/debug/pprof/cmdline"} {
		if got := rawHTTP(t, socket, "GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 404") {
			t.Errorf("%s: %q", path, got)
		}
	}
}
