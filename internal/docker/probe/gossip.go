package probe

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

// gossipTimeout is the wait for a connection or a refusal.
const gossipTimeout = time.Second

// Gossips reports whether dockerd on host accepts connections to its gossip port.
func Gossips(ctx context.Context, host string) bool {
	return connect(ctx, net.JoinHostPort(host, Gossip)) == nil
}

// WithoutGossip reports, in the order of addrs, which managers accept connections at their address but
// refuse them on the gossip port. dockerd binds both ports to the host of its --listen-addr
// (libnetwork agent.go, agentInit). A timeout does not count, as a firewall may drop the packets.
func WithoutGossip(ctx context.Context, addrs []string) []bool {
	return refusedBeside(ctx, addrs, Gossip)
}

func refusedBeside(ctx context.Context, addrs []string, port string) []bool {
	refused := testHosts(addrs, port, func(addr string) bool { return errors.Is(connect(ctx, addr), syscall.ECONNREFUSED) })
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() { refused[i] = refused[i] && connect(ctx, withPort(addr)) == nil })
	}
	wg.Wait()
	return refused
}

func connect(ctx context.Context, addr string) error {
	conn, err := (&net.Dialer{Timeout: gossipTimeout}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}
