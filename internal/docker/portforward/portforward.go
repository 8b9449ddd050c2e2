// Package portforward lets the local dockerd reach servers that have moved, without a restart. For
// some seconds the host itself takes their old addresses, and forwards connections to the new ones.
package portforward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

var errNoDestination = errors.New("forward connections: no destination")

const dialTimeout = 5 * time.Second

// Run adds the addresses in from, each HOST:PORT, to this host and forwards
// connections to the first address in to that answers. It continues until done
// returns true or an error, or ctx is done. Then it removes the addresses and
// closes the connections. If this process is killed, the kernel removes the
// addresses after a while.
//
// Addresses that this host already has are not changed. Run needs root.
func Run(ctx context.Context, from, to []string, done func() (bool, error)) (err error) {
	if len(to) == 0 {
		return errNoDestination
	}
	for _, addr := range from {
		release, borrowErr := borrow(addr)
		if borrowErr != nil {
			return borrowErr
		}
		defer func() { err = errors.Join(err, release()) }()
	}
	ctx, cancel := context.WithCancel(ctx)
	// Close the connections before removing the addresses. Otherwise the other
	// sides would not notice.
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for _, addr := range from {
		l, listenErr := net.Listen("tcp", addr)
		if listenErr != nil {
			return fmt.Errorf("listen as %s: %w", addr, listenErr)
		}
		defer func() { err = errors.Join(err, l.Close()) }()
		wg.Go(func() { serve(ctx, &wg, l, to) })
	}
	return await.Done(ctx, done)
}

// serve forwards the connections to one old address until l is closed.
func serve(ctx context.Context, wg *sync.WaitGroup, l net.Listener, to []string) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() { forward(ctx, conn, to) })
	}
}

// forward copies in both directions until one side closes or ctx is done. Disconnected clients retry.
func forward(ctx context.Context, conn net.Conn, to []string) {
	server, err := dial(ctx, to)
	if err != nil {
		_ = conn.Close()
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, pair := range [][2]net.Conn{{conn, server}, {server, conn}} {
		wg.Go(func() {
			defer cancel()
			_, _ = io.Copy(pair[0], pair[1]) // the error does not matter
		})
	}
	<-ctx.Done()
	_ = conn.Close()
	_ = server.Close()
}

func dial(ctx context.Context, to []string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	var errs []error
	for _, addr := range to {
		conn, err := d.DialContext(ctx, "tcp", addr)
		if err == nil {
			return conn, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}
