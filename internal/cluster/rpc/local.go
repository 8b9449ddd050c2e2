package rpc

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

var (
	errNotSocket        = errors.New("not a socket")
	errWritableByOthers = errors.New("writable by other users")
)

const localDialTimeout = 2 * time.Second

// listenSocket listens on a unix socket that only its owner may open. It removes
// a socket without a listener.
func listenSocket(path string) (net.Listener, error) {
	dir := filepath.Dir(path)
	if err := privateDir(dir); err != nil {
		return nil, fmt.Errorf("listen on %s: %w", path, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), localDialTimeout)
	defer cancel()
	lock, err := durable.Lock(ctx, path+".lock")
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", path, err)
	}
	err = removeStale(path)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen on %s: %w", path, err), lock.Close())
	}
	conf := net.ListenConfig{Control: ownerOnly}
	l, err := conf.Listen(ctx, "unix", path)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return l, lock.Close()
}

// ownerOnly sets the mode before the socket has a name. bind keeps that mode
// (Linux, unix_bind), so that others can never connect.
func ownerOnly(_, _ string, c syscall.RawConn) error {
	var failed error
	err := c.Control(func(fd uintptr) { failed = unix.Fchmod(int(fd), 0o600) })
	return errors.Join(err, failed)
}

// privateDir creates the directory with mode 0700. An existing one may be
// readable, but only its owner may write to it.
func privateDir(dir string) error {
	if err := durable.MkdirAll(dir); err != nil {
		return err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if info.Mode().Perm()&0o022 != 0 {
		return fmt.Errorf("%s is %w (mode %o). Set its mode to 0700", dir, errWritableByOthers, info.Mode().Perm())
	}
	return nil
}

func removeStale(path string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().Type() != fs.ModeSocket {
		return fmt.Errorf("%s exists and is %w", path, errNotSocket)
	}
	conn, err := net.DialTimeout("unix", path, localDialTimeout)
	if err == nil {
		_ = conn.Close()
		return ErrInUse
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	return durable.RemoveFile(path)
}

// listenPlain listens without TLS for metrics and the status page, only on
// loopback.
func listenPlain(addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %v", addr, err)
	}
	if !at.Addr().IsLoopback() {
		return nil, fmt.Errorf("listen on %s: %w", addr, ErrNotLoopback)
	}
	return net.Listen("tcp", addr)
}

// fromLoopback refuses requests with another host name. Otherwise any web page
// could use a browser on this machine to send requests (DNS rebinding).
func fromLoopback(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			http.Error(w, "only GET and HEAD are allowed", http.StatusMethodNotAllowed)
			return
		}
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = r.Host
		}
		ip, err := netip.ParseAddr(host)
		if host != "localhost" && (err != nil || !ip.IsLoopback()) {
			http.Error(w, "use a loopback address", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
