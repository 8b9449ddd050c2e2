package rpc

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// Socket sends requests to the agent of this machine over its unix socket. It is safe for concurrent
// use.
//
// Errors of its calls: ErrNoAgent (wrapping fs.ErrNotExist or syscall.ECONNREFUSED), fs.ErrPermission,
// ErrNewer, context.DeadlineExceeded, or the agent's own.
type Socket struct {
	path   string
	caller caller
}

// OpenSocket returns a Socket that connects on the first request. The caller must close it.
func OpenSocket(path string) *Socket { return openSocket(path, defaultLimits()) }

func openSocket(path string, lim limits) *Socket {
	s := &Socket{path: path}
	s.caller = caller{limits: lim, http: &http.Client{
		CheckRedirect: noRedirect,
		Transport: &http.Transport{
			DialContext:            s.dial,
			DisableCompression:     true,
			IdleConnTimeout:        lim.idle / 2,
			MaxResponseHeaderBytes: maxHeader,
		},
	}}
	return s
}

// Close closes idle connections.
func (s *Socket) Close() { s.caller.http.CloseIdleConnections() }

// Local returns the health of this manager. It takes at most 5 s.
func (s *Socket) Local(ctx context.Context) (health.Local, error) {
	local, err := s.caller.local(ctx, s.base())
	return local, s.wrapError(err)
}

// Report returns everything that the agent knows. It takes at most 5 s.
func (s *Socket) Report(ctx context.Context) (health.Report, error) {
	ans, err := s.caller.get(ctx, s.base(), "/v1/report")
	report, err := required(ans.Report, err, errEmpty)
	return report, s.wrapError(err)
}

// Run runs a schedule now and returns when it has ended. Errors are
// ErrUnknownSchedule and ErrBusy. A failed run is a result, not an error.
func (s *Socket) Run(ctx context.Context, schedule string) (health.Run, error) {
	base := s.base()
	base.RawQuery = url.Values{"schedule": {schedule}}.Encode()
	last, err := s.caller.work(ctx, base, "/v1/run", nil, nil)
	run, err := required(last.Run, err, errDisconnected)
	return run, s.wrapError(err)
}

// Backup makes this manager back itself up, like Client.Backup for another one.
func (s *Socket) Backup(ctx context.Context, r BackupRequest, onStep func(Step)) (BackupResult, error) {
	result, err := s.caller.backup(ctx, s.base(), r, onStep)
	return result, s.wrapError(err)
}

func (s *Socket) wrapError(err error) error {
	if err != nil {
		return fmt.Errorf("ask the agent at %s: %w", s.path, err)
	}
	return nil
}

func (s *Socket) base() url.URL { return url.URL{Scheme: "http", Host: "agent"} }

func (s *Socket) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	d := net.Dialer{Timeout: localDialTimeout}
	return d.DialContext(ctx, "unix", s.path) // callError explains the error
}
