package autopilot

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// listenTimeout is how long a worker keeps its manager port open for a check. It is short because
// dockerd needs that port if the node is promoted.
const listenTimeout = 3 * time.Second

// port verifies that the leader reaches the manager port. A refused connection is inconclusive: a
// firewall may refuse it too.
type port struct {
	mu   sync.Mutex // held while the port is open
	last membership.PortCheck
	at   time.Time
}

// listen returns when the port is open. The port closes when the nonce has arrived, or after
// listenTimeout.
func (p *port) listen(addr string, r membership.Request) {
	p.mu.Lock()
	l, err := net.Listen("tcp", addr)
	go func() {
		defer p.mu.Unlock()
		if err == nil {
			err = errors.Join(awaitNonce(l.(*net.TCPListener), r.Nonce), l.Close())
		}
		p.last = membership.PortCheck{By: r.From}
		p.at = time.Now()
		if err != nil {
			p.last.Error = err.Error()
		}
	}()
}

func awaitNonce(l *net.TCPListener, nonce string) error {
	deadline := time.Now().Add(listenTimeout)
	if err := l.SetDeadline(deadline); err != nil {
		return err
	}
	for {
		conn, err := l.Accept()
		if err != nil {
			return errors.New("no connection was received")
		}
		// An error here counts as a connection without the nonce.
		_ = conn.SetDeadline(deadline)
		got, _ := io.ReadAll(io.LimitReader(conn, int64(len(nonce))))
		_ = conn.Close()
		if string(got) == nonce {
			return nil
		}
	}
}

// result waits for a running check, so the port is free when the leader has the report.
func (p *port) result(addr string) membership.PortCheck {
	p.mu.Lock()
	defer p.mu.Unlock()
	check := p.last
	_, check.Number, _ = net.SplitHostPort(addr)
	if !p.at.IsZero() {
		check.Age = time.Since(p.at)
	}
	return check
}
