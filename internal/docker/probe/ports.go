package probe

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

const (
	// Gossip is the TCP and UDP port on which nodes exchange network state.
	Gossip = "7946"
	// Data is the default UDP port of overlay networks. While the ingress network exists, it is
	// open on every node, drained or not (seen on 20.10.24, 26.1.5 and 28.5.2).
	Data = "4789"
)

// refusalTimeout is how long a host has to refuse a UDP port.
const refusalTimeout = 200 * time.Millisecond

// Refused sends an empty datagram to each host and reports, in the order of addrs, which
// refuse it by ICMP. Silence proves nothing: an open overlay port never answers.
func Refused(ctx context.Context, addrs []string, port string) []bool {
	refused := make([]bool, len(addrs))
	ctx, cancel := context.WithTimeout(ctx, refusalTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() { refused[i] = refuses(ctx, addr, port) })
	}
	wg.Wait()
	return refused
}

func refuses(ctx context.Context, addr, port string) bool {
	host, _, err := net.SplitHostPort(withPort(addr))
	if err != nil {
		return false
	}
	var d net.Dialer
	conn, err := d.DialContext(ctx, "udp", net.JoinHostPort(host, port))
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if _, err = conn.Write(nil); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// Ports reports, in the order of addrs, which hosts refuse the TCP port or do not answer
// before ctx ends. It ignores ports in addrs. A host without a route does not count as
// closed.
func Ports(ctx context.Context, addrs []string, port string) []bool {
	closed := make([]bool, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() { closed[i] = isClosed(ctx, addr, port) })
	}
	wg.Wait()
	return closed
}

func isClosed(ctx context.Context, addr, port string) bool {
	host, _, err := net.SplitHostPort(withPort(addr))
	if err != nil {
		return false
	}
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", net.JoinHostPort(host, port))
	if err == nil {
		_ = conn.Close()
		return false
	}
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, context.DeadlineExceeded) || isTimeout(err)
}

func isTimeout(err error) bool {
	timeout := net.Error(nil)
	return errors.As(err, &timeout) && timeout.Timeout()
}
