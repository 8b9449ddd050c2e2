package e2e

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const watchEvery = 50 * time.Millisecond

// Watcher records which voters are up. A manager that is down, or up and locked,
// refuses connections to its port.
type Watcher struct {
	*testing.T
	addrs map[string]string // by name
	first chan struct{}     // closed after the first round of probes
	stop  chan struct{}
	done  chan error

	samples  int
	peakDown int             // down at once
	seen     map[string]bool // those that were down at some time
	wrong    []string
}

// Watch starts probing the managers from a worker's network namespace.
func (f *Fixture) Watch() *Watcher {
	f.Helper()
	w := &Watcher{T: f.T, addrs: map[string]string{}, first: make(chan struct{}), stop: make(chan struct{}), done: make(chan error, 1), seen: map[string]bool{}}
	for _, n := range f.Lab.Nodes() {
		if n.Role == lab.Manager {
			w.addrs[n.Name] = n.Address.String() + ":2377"
		}
	}
	go func() { w.done <- lab.InNetwork(f.Node("w1").NetNS(), w.run) }()
	select {
	case <-w.first: // the watched operation may be brief
	case err := <-w.done:
		f.Fatal(err)
	}
	return w
}

func (w *Watcher) run() error {
	w.sample()
	close(w.first)
	for {
		select {
		case <-w.stop:
			return nil
		case <-time.After(watchEvery):
			w.sample()
		}
	}
}

func (w *Watcher) sample() {
	var down []string
	for name, addr := range w.addrs {
		if !isUp(addr) {
			down = append(down, name)
			w.seen[name] = true
		}
	}
	w.samples++
	w.peakDown = max(w.peakDown, len(down))
	if up := len(w.addrs) - len(down); up < quorum.Majority(len(w.addrs)) {
		w.wrong = append(w.wrong, fmt.Sprintf("%s: %d of %d up, down: %s", time.Now().Format("05.000"), up, len(w.addrs), strings.Join(down, ", ")))
	}
}

// isUp does not count a slow response on a busy machine as down.
func isUp(addr string) bool {
	for _, limit := range []time.Duration{time.Second, 3 * time.Second} {
		conn, err := net.DialTimeout("tcp", addr, limit)
		if err == nil {
			conn.Close()
			return true
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return false
		}
	}
	return false
}

// End checks that a majority was always up, that at most maxDown managers were down at once, and that
// each of wasDown was down at some time.
func (w *Watcher) End(maxDown int, wasDown ...string) {
	w.Helper()
	close(w.stop)
	if err := <-w.done; err != nil {
		w.Fatal(err)
	}
	if len(w.wrong) > 0 {
		w.Errorf("no majority was up: %v", w.wrong)
	}
	if w.peakDown > maxDown {
		w.Errorf("%d managers were down at once, want %d at most", w.peakDown, maxDown)
	}
	for _, name := range wasDown {
		if !w.seen[name] {
			w.Errorf("%s was never seen down: is the watcher blind?", name)
		}
	}
	w.Logf("watcher: %d samples, at most %d down at once", w.samples, w.peakDown)
}
