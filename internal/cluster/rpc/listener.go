package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"
)

// tlsListener returns connections after their handshake, so that untrusted callers never reach HTTP.
// It limits handshakes by address, so that slow or frequent callers do not block others.
type tlsListener struct {
	net.Listener
	conf     *tls.Config
	limits   limits
	refused  func(addr net.Addr, err error)
	accepted chan accepted
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup

	mu         sync.Mutex
	open       int
	handshakes map[netip.Addr]int
	total      int // sum of handshakes
}

type accepted struct {
	conn net.Conn
	err  error
}

var errTooMany = errors.New("too many connections")

func newTLSListener(l net.Listener, conf *tls.Config, lim limits, refused func(net.Addr, error)) *tlsListener {
	t := &tlsListener{
		Listener: l, conf: conf, limits: lim, refused: refused,
		accepted: make(chan accepted), handshakes: map[netip.Addr]int{},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.wg.Go(t.run)
	return t
}

func (t *tlsListener) run() {
	for {
		conn, err := t.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			t.deliver(accepted{err: err})
			continue
		}
		t.handshake(conn)
	}
}

func (t *tlsListener) handshake(conn net.Conn) {
	host := hostOf(conn.RemoteAddr())
	if !t.reserve(host) {
		_ = conn.Close()
		t.refused(conn.RemoteAddr(), errTooMany)
		return
	}
	t.wg.Go(func() {
		counted := &countedConn{Conn: conn, closed: t.closed}
		tlsConn := tls.Server(counted, t.conf)
		ctx, cancel := context.WithTimeout(t.ctx, t.limits.handshake)
		err := tlsConn.HandshakeContext(ctx)
		cancel()
		t.handshakeDone(host)
		if err != nil {
			_ = counted.Close()
			t.refused(conn.RemoteAddr(), err)
			return
		}
		t.deliver(accepted{conn: tlsConn})
	})
}

func (t *tlsListener) deliver(a accepted) {
	select {
	case t.accepted <- a:
	case <-t.ctx.Done():
		if a.conn != nil {
			_ = a.conn.Close()
		}
	}
}

// Accept returns the next connection from a trusted caller.
func (t *tlsListener) Accept() (net.Conn, error) {
	select {
	case a := <-t.accepted:
		return a.conn, a.err
	case <-t.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close aborts running handshakes and waits for them.
func (t *tlsListener) Close() error {
	t.cancel()
	err := t.Listener.Close()
	t.wg.Wait()
	return err
}

func (t *tlsListener) reserve(host netip.Addr) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open >= t.limits.connections || t.total >= t.limits.handshakes || t.handshakes[host] >= t.limits.handshakesPerHost {
		return false
	}
	t.open++
	t.total++
	t.handshakes[host]++
	return true
}

func (t *tlsListener) handshakeDone(host netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total--
	t.handshakes[host]--
	if t.handshakes[host] == 0 {
		delete(t.handshakes, host)
	}
}

func (t *tlsListener) closed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open--
}

func hostOf(addr net.Addr) netip.Addr {
	if tcp, ok := addr.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// countedConn calls closed once when it is closed.
type countedConn struct {
	net.Conn
	once   sync.Once
	closed func()
}

func (c *countedConn) Close() error {
	c.once.Do(c.closed)
	return c.Conn.Close()
}

// Logging is rate-limited, so that untrusted callers cannot fill the log.
const (
	refusalLines  = 5
	refusalWindow = 10 * time.Second
)

type refusals struct {
	log *slog.Logger

	mu         sync.Mutex
	begin      time.Time
	lines      int
	suppressed int
}

func (r *refusals) add(addr net.Addr, err error) {
	if suppressed, ok := r.mayLog(); ok {
		r.log.Warn("refused a connection to the agents' port", "from", addr.String(), "why", clip(err.Error()), "others_not_logged", suppressed)
	}
}

func (r *refusals) mayLog() (suppressed int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); r.begin.IsZero() || now.Sub(r.begin) >= refusalWindow {
		r.begin = now
		r.lines = 0
	}
	if r.lines >= refusalLines {
		r.suppressed++
		return 0, false
	}
	r.lines++
	suppressed, r.suppressed = r.suppressed, 0
	return suppressed, true
}
