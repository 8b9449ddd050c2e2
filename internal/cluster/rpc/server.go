package rpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
)

// ServerOptions specify where a Server listens and what it serves. An empty address means no listener.
type ServerOptions struct {
	Identity *Identity
	Backend  Backend
	Listen   string // for other agents, HOST:PORT
	Socket   string // path of the unix socket
	Plain    string // only for Local, without TLS: loopback IP:PORT
	// Local has additional handlers by pattern, such as "GET /metrics", for one
	// http.ServeMux. They are available on the socket, and for GET on Plain. Paths
	// below /debug need a pattern of their own, and are never available on Plain.
	Local map[string]http.Handler
	Log   *slog.Logger // nil: nothing is logged
	// Standby, if set, answers the autopilot on Listen.
	Standby Standby
	// Volumes, if set, answers the calls about volumes on Listen.
	Volumes Volumes
	// Standing, if set, answers any node of this cluster on Listen.
	Standing Standing
}

// Server answers other agents and this machine.
type Server struct {
	endpoints []*endpoint
	limits    limits
}

// endpoint is a listener with its HTTP server.
type endpoint struct {
	l net.Listener
	h *http.Server
}

// Listen listens on all addresses, or on none if one of them fails. Errors are
// ErrInUse, ErrNotLoopback and syscall.EADDRINUSE. Then call Serve or Close.
func Listen(o ServerOptions) (*Server, error) { return listen(o, defaultLimits()) }

func listen(o ServerOptions, lim limits) (*Server, error) {
	s := &Server{limits: lim}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	err := errors.Join(s.listenPeers(o), s.listenLocal(o), s.listenPlain(o))
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Server) listenPeers(o ServerOptions) error {
	if o.Listen == "" {
		return nil
	}
	l, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return err
	}
	a := &api{backend: o.Backend, limits: s.limits}
	refusals := &refusals{log: o.Log}
	conf := o.Identity.serverConfig()
	handler := a.withNodeCalls(o, conf, o.Identity.admit(a.peers()))
	s.add(newTLSListener(l, conf, s.limits, refusals.add), handler, o.Log)
	return nil
}

func (s *Server) listenLocal(o ServerOptions) error {
	if o.Socket == "" {
		return nil
	}
	l, err := listenSocket(o.Socket)
	if err != nil {
		return err
	}
	a := &api{backend: o.Backend, limits: s.limits}
	s.add(l, a.local(extraHandlers(o.Local)), o.Log)
	return nil
}

func (s *Server) listenPlain(o ServerOptions) error {
	if o.Plain == "" {
		return nil
	}
	l, err := listenPlain(o.Plain)
	if err != nil {
		return err
	}
	a := &api{limits: s.limits}
	s.add(l, fromLoopback(a.router(nil, extraHandlers(withoutDebug(o.Local)))), o.Log)
	return nil
}

func (s *Server) add(l net.Listener, h http.Handler, log *slog.Logger) {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	s.endpoints = append(s.endpoints, &endpoint{l: l, h: &http.Server{
		Handler:   h,
		Protocols: &protocols,
		// Otherwise net/http would answer OPTIONS * itself.
		DisableGeneralOptionsHandler: true,

		ReadHeaderTimeout: s.limits.header,
		ReadTimeout:       s.limits.read,
		WriteTimeout:      s.limits.write,
		IdleTimeout:       s.limits.idle,
		MaxHeaderBytes:    maxHeader,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}})
}

// Serve answers requests until ctx is done, and then waits for the running ones. Their contexts are
// canceled, except for backups that have stopped dockerd. Call it only once.
func (s *Server) Serve(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(s.endpoints))
	var wg sync.WaitGroup
	for i, f := range s.endpoints {
		wg.Go(func() {
			errs[i] = f.serve(ctx)
			cancel() // if one listener fails, all stop
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (f *endpoint) serve(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	f.h.BaseContext = func(net.Listener) context.Context { return ctx }
	ended := make(chan error, 1)
	go func() {
		<-ctx.Done()
		ended <- f.h.Shutdown(context.WithoutCancel(ctx))
	}()
	err := f.h.Serve(f.l)
	cancel()
	if errors.Is(err, http.ErrServerClosed) {
		err = nil
	}
	if err = errors.Join(err, <-ended); err != nil {
		return fmt.Errorf("serve on %s: %w", f.l.Addr(), err)
	}
	return nil
}

// Close closes a Server on which Serve was never called.
func (s *Server) Close() error {
	var errs []error
	for _, f := range s.endpoints {
		errs = append(errs, f.l.Close())
	}
	return errors.Join(errs...)
}
