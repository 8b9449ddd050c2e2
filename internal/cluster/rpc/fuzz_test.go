package rpc

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// requests has seeds for each route, and for similar ones.
var requests = []struct{ method, target, body string }{
	{"GET", "/v1/local", ""}, {"HEAD", "/v1/local", ""}, {"POST", "/v1/local", "{}"},
	{"POST", "/v1/backup", `{"mode":"cold","lease_owner":"m1","lease_nonce":"n"}`},
	{"POST", "/v1/backup", `{"mode":"hot"}`}, {"POST", "/v1/backup", `{"mode":`}, {"POST", "/v1/backup", ""},
	{"GET", "/v1/report", ""}, {"POST", "/v1/run?schedule=nightly", ""}, {"POST", "/v1/run?schedule=%zz", "x"},
	{"GET", "/metrics", ""}, {"GET", "/", ""}, {"GET", "/debug/pprof/", ""}, {"GET", "//debug/../v1/report", ""},
	{"GET", "/v1/evidence", ""}, {"POST", "/v1/hold", `{"token":"a"}`}, {"POST", "/v1/release", `{"token":"-a","from":"b"}`},
	{"PRI", "*", "SM"}, {"CONNECT", "/v1/backup", ""},
}

// FuzzHandlers checks that every request gets an answer of the protocol, and
// never an error of the HTTP server.
func FuzzHandlers(f *testing.F) {
	for _, r := range requests {
		f.Add(r.method, r.target, r.body)
	}
	if len(requests) < 10 {
		f.Fatal("no seeds")
	}
	a := &api{limits: defaultLimits(), backend: checkedHolder(f)}
	handlers := []http.Handler{
		a.peers(),
		a.local(extraHandlers(map[string]http.Handler{"GET /": text("page"), "GET /metrics": text("metrics")})),
		fromLoopback(a.router(nil, extraHandlers(map[string]http.Handler{"GET /": text("page")}))),
	}
	f.Fuzz(func(t *testing.T, method, target, body string) {
		req, err := http.ReadRequest(bufio.NewReader(strings.NewReader(method + " " + target + " HTTP/1.1\r\nHost: localhost\r\n\r\n")))
		if err != nil {
			return // net/http answers these itself
		}
		for i, h := range handlers {
			serveRequest(t, i, h, req.Method, req.URL, body)
		}
	})
}

func serveRequest(t *testing.T, i int, h http.Handler, method string, u *url.URL, body string) {
	t.Helper()
	req := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", strings.NewReader(body))
	req.Method, req.URL, req.Host = method, u, "localhost"
	w := httptest.NewRecorder()
	h.ServeHTTP(deadlines{w}, req)
	if w.Code >= 500 || w.Code < 200 {
		t.Errorf("handler %d: %s %s: %d %s", i, method, u, w.Code, w.Body)
	}
	switch kind := w.Header().Get("Content-Type"); kind {
	case "application/json", "application/x-ndjson":
		for _, line := range bytes.Split(bytes.TrimSpace(w.Body.Bytes()), []byte("\n")) {
			var ans answer
			if err := json.Unmarshal(line, &ans); err != nil || ans.Version != version {
				t.Errorf("handler %d: %s %s: %q: %v", i, method, u, line, err)
			}
		}
	}
	if strings.HasPrefix(u.Path, "/debug") && w.Code < 300 {
		t.Errorf("handler %d: %s %s: %d", i, method, u, w.Code)
	}
}

// deadlines adds the method that a recorder lacks.
type deadlines struct{ *httptest.ResponseRecorder }

func (deadlines) SetWriteDeadline(time.Time) error { return nil }

// checkedBackend fails for requests that should have been refused.
func checkedBackend(f *testing.F) backend {
	return backend{
		backup: func(_ context.Context, r BackupRequest, onStep func(Step)) (BackupResult, error) {
			if err := r.Validate(); err != nil {
				f.Errorf("%+v: %v", r, err)
			}
			onStep(Step{Text: r.LeaseOwner})
			return BackupResult{}, nil
		},
		run: func(_ context.Context, name string) (health.Run, error) {
			if name != "nightly" {
				return health.Run{}, ErrUnknownSchedule
			}
			return health.Run{}, nil
		},
	}
}

func checkedHolder(f *testing.F) holder {
	return holder{
		backend:  checkedBackend(f),
		evidence: func(context.Context) (recovery.Position, error) { return recovery.Position{}, nil },
		hold: func(_ context.Context, r HoldRequest) (recovery.Position, error) {
			if err := (HoldRequest{Token: strings.TrimPrefix(r.Token, "release ")}).Validate(); err != nil {
				f.Errorf("%+v: %v", r, err)
			}
			return recovery.Position{}, nil
		},
	}
}

// FuzzAnswer checks that every response from an agent is either parsed or yields a one-line error of
// limited length.
func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{
		`{"version":1}`, `{"version":1,"local":{"node_id":"m1"}}`, `{"version":1,"error":{"code":"busy","text":"a\nb"}}`,
		`{"version":1,"step":{"text":"stop","down":true}}`, `{"version":2}`, `{}`, `[]`, "", `{"version":1,"error":{}}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		ans, err := parseAnswer(data)
		if err == nil && ans.Version != version {
			t.Errorf("%q: version %d", data, ans.Version)
		}
		if err != nil && (len(err.Error()) > maxText+100 || strings.ContainsAny(err.Error(), "\n\r")) {
			t.Errorf("%q: %v", data, err)
		}
	})
}
