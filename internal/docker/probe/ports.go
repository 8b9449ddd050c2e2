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

// Refused sends an empty datagram to each host and reports, in the order of addrs, which refuse it by
// ICMP. A missing reply is inconclusive: an open overlay port never answers.
func Refused(ctx context.Context, addrs []string, port string) []bool {
	ctx, cancel := context.WithTimeout(ctx, refusalTimeout)
	defer cancel()
	return testHosts(addrs, port, func(addr string) bool { return refuses(ctx, addr) })
}

// testHosts calls test for the port on each host, in parallel. A malformed address gives false.
func testHosts(addrs []string, port string, test func(addr string) bool) []bool {
	results := make([]bool, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		if host, _, err := net.SplitHostPort(withPort(addr)); err == nil {
			wg.Go(func() { results[i] = test(net.JoinHostPort(host, port)) })
		}
	}
	wg.Wait()
	return results
}

func refuses(ctx context.Context, addr string) bool {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "udp", addr)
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

// Ports reports, in the order of addrs, which hosts refuse the TCP port or do not answer before ctx is
// done. It ignores ports in addrs. A host without a route does not count as closed.
func Ports(ctx context.Context, addrs []string, port string) []bool {
	return testHosts(addrs, port, func(addr string) bool { return isClosed(ctx, addr) })
}

func isClosed(ctx context.Context, addr string) bool {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", addr)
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
