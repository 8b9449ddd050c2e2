package rpc

import (
	"crypto/x509"
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
)

// api handles the requests of one listener.
type api struct {
	backend Backend
	limits  limits
	backups sync.Mutex // allows one at a time
}

type route struct {
	method, path string
	handle       http.HandlerFunc
}

// peers handles the requests of other agents.
func (a *api) peers() http.Handler {
	return a.router(slices.Concat(a.sharedRoutes(), a.holdRoutes(), a.restartRoutes(), a.settingsRoutes(), a.unlockRoutes()), nil)
}

// local handles the requests of this machine.
func (a *api) local(extra http.Handler) http.Handler {
	own := []route{
		{http.MethodGet, "/v1/report", a.getReport},
		{http.MethodPost, "/v1/run", a.run},
	}
	return a.router(slices.Concat(a.sharedRoutes(), own, a.notifyRoutes()), extra)
}

func (a *api) sharedRoutes() []route {
	return []route{
		{http.MethodGet, "/v1/local", a.getLocal},
		{http.MethodGet, "/v1/shipping", a.getShipping},
		{http.MethodPost, "/v1/backup", a.backup},
	}
}

// router finds the route. Unknown paths go to extra, if it is set.
func (a *api) router(routes []route, extra http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != signingPath { // that one limits each line
			r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		}
		h := w.Header()
		h.Set("Cache-Control", "no-store")
		h.Set("X-Content-Type-Options", "nosniff")
		var known bool
		for _, one := range routes {
			if one.path != r.URL.Path {
				continue
			}
			if one.method == r.Method {
				one.handle(w, r)
				return
			}
			known = true
			h.Add("Allow", one.method)
		}
		switch {
		case known:
			refuse(w, http.StatusMethodNotAllowed, codeRequest, "wrong method")
		case extra != nil && !strings.HasPrefix(r.URL.Path, "/v1/"):
			extra.ServeHTTP(w, r)
		default:
			refuse(w, http.StatusNotFound, codeNotFound, "no such path")
		}
	})
}

// extraHandlers returns the agent's additional handlers. A pattern for all
// paths does not match paths below /debug.
func extraHandlers(handlers map[string]http.Handler) http.Handler {
	mux := http.NewServeMux()
	for pattern, h := range handlers {
		mux.Handle(pattern, h)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, pattern := mux.Handler(r)
		if strings.HasPrefix(r.URL.Path, debugPath) && !strings.Contains(pattern, debugPath) {
			refuse(w, http.StatusNotFound, codeNotFound, "no such path")
			return
		}
		mux.ServeHTTP(w, r)
	})
}

const debugPath = "/debug"

func withoutDebug(handlers map[string]http.Handler) map[string]http.Handler {
	kept := maps.Clone(handlers)
	maps.DeleteFunc(kept, func(pattern string, _ http.Handler) bool { return strings.Contains(pattern, debugPath) })
	return kept
}

// admit checks the caller again for each request, because connections are long-lived and a manager may
// have been demoted meanwhile. Such a caller gets no answer.
func (i *Identity) admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil {
			if nodeID, err := i.verify(*r.TLS, x509.ExtKeyUsageClientAuth); err == nil {
				next.ServeHTTP(w, withCaller(r, nodeID))
				return
			}
		}
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_ = conn.Close()
		}
	})
}

func (a *api) getLocal(w http.ResponseWriter, r *http.Request) {
	if recorder, records := a.backend.(CallRecorder); records && callerOf(r) != "" {
		ip, _, _ := net.SplitHostPort(r.RemoteAddr)
		recorder.RecordCall(callerOf(r), ip)
	}
	local, err := a.backend.Local(r.Context())
	reply(w, answer{Local: &local}, err)
}

func (a *api) getReport(w http.ResponseWriter, r *http.Request) {
	report, err := a.backend.Report(r.Context())
	reply(w, answer{Report: &report}, err)
}

func reply(w http.ResponseWriter, ans answer, err error) {
	if err != nil {
		write(w, http.StatusServiceUnavailable, answer{Error: failureOf(err)})
		return
	}
	write(w, http.StatusOK, ans)
}

func refuse(w http.ResponseWriter, status int, code, text string) {
	write(w, status, answer{Error: &failure{Code: code, Text: text}})
}

func write(w http.ResponseWriter, status int, ans answer) {
	ans.Version = version
	data, err := json.Marshal(ans)
	if err != nil { // a time after the year 9999 from the backend
		status, data = http.StatusServiceUnavailable, []byte(`{"version":1,"error":{"code":"failed","text":"the answer cannot be written"}}`)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// The error does not matter if the caller has stopped reading.
	_, _ = w.Write(append(data, '\n'))
}
