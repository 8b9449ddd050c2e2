package portforward

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const (
	oldV4 = "203.0.113.7:2377"
	oldV6 = "[2001:db8::7]:2377"
)

// Connections to any of the old addresses reach the new server, and nothing is
// left afterwards.
func TestRunForwards(t *testing.T) {
	s := newServer(t)
	r := start(t, []string{oldV4, oldV6}, []string{s.addr()})
	for _, from := range []string{oldV4, oldV6, oldV4} {
		p := r.connect(from, s)
		p.wantTalk()
	}
	p := r.connect(oldV4, s)
	r.finish.Store(true)
	if err := r.wait(); err != nil {
		t.Errorf("got %v", err)
	}
	p.wantEnd(p.client)
	p.wantEnd(p.server)
	for _, from := range []string{oldV4, oldV6} {
		wantAbsent(t, from)
	}
}

func TestRunForwardsManyAtOnce(t *testing.T) {
	s := newServer(t)
	r := start(t, []string{oldV4}, []string{s.addr()})
	var all []*pair
	for range 20 {
		all = append(all, r.connect(oldV4, s))
	}
	for _, p := range all {
		p.wantTalk()
	}
	r.cancel(errCause)
	if err := r.wait(); !errors.Is(err, errCause) {
		t.Errorf("got %v", err)
	}
}

// Run uses the first server that answers.
func TestRunSkipsUnreachableServers(t *testing.T) {
	s := newServer(t)
	r := start(t, []string{oldV4}, []string{"127.0.0.1:1", "127.0.0.1:2", s.addr()})
	r.connect(oldV4, s).wantTalk()
}

// While no server answers, callers are disconnected and may try again.
func TestRunCutsOffWhileNobodyAnswers(t *testing.T) {
	s := newServer(t)
	require.NoError(t, s.Close())
	r := start(t, []string{oldV4}, []string{s.addr()})
	client := dialSoon(t, oldV4)
	if n, err := client.Read(make([]byte, 1)); err == nil || n > 0 {
		t.Errorf("read %d bytes, %v", n, err)
	}
	back := listenAt(t, s.addr())
	r.connect(oldV4, back).wantTalk()
}

// If one side disconnects in any way, the other side is closed too, and forwarding continues.
func TestRunCutsBoth(t *testing.T) {
	for _, c := range []struct {
		name string
		cut  func(p *pair) (other *net.TCPConn, err error)
	}{
		{"client closes", func(p *pair) (*net.TCPConn, error) { return p.server, p.client.Close() }},
		{"client is killed", func(p *pair) (*net.TCPConn, error) { return p.server, reset(p.client) }},
		{"client half closes", func(p *pair) (*net.TCPConn, error) { return p.server, p.client.CloseWrite() }},
		{"server closes", func(p *pair) (*net.TCPConn, error) { return p.client, p.server.Close() }},
		{"server is killed", func(p *pair) (*net.TCPConn, error) { return p.client, reset(p.server) }},
		{"server half closes", func(p *pair) (*net.TCPConn, error) { return p.client, p.server.CloseWrite() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newServer(t)
			r := start(t, []string{oldV4}, []string{s.addr()})
			p := r.connect(oldV4, s)
			p.wantTalk()
			other, err := c.cut(p)
			require.NoError(t, err)
			p.wantEnd(other)
			r.connect(oldV4, s).wantTalk()
		})
	}
}

// Data sent before a close is delivered.
func TestRunDeliversBeforeTheEnd(t *testing.T) {
	s := newServer(t)
	r := start(t, []string{oldV4}, []string{s.addr()})
	sent := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	for name, half := range map[string]bool{"closed": false, "half closed": true} {
		p := r.connect(oldV4, s)
		go func() {
			_, _ = p.client.Write(sent) // the received data shows the result
			if half {
				_ = p.client.CloseWrite()
			} else {
				_ = p.client.Close()
			}
		}()
		if got, err := io.ReadAll(p.server); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("%s: %d of %d bytes, %v", name, len(got), len(sent), err)
		}
	}
}

// Run returns when its context is canceled, even while it connects to a server that does not answer.
func TestRunEndsWithItsContext(t *testing.T) {
	s, unresponsive := newServer(t), unresponsiveServer(t)
	for name, c := range map[string]struct {
		to      []string
		connect func(r *running)
	}{
		"nobody connected": {[]string{s.addr()}, func(*running) {}},
		"connected":        {[]string{s.addr()}, func(r *running) { r.connect(oldV4, s).wantTalk() }},
		"dialling":         {[]string{unresponsive}, func(r *running) { dialSoon(r.t, oldV4) }},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, []string{oldV4}, c.to)
			c.connect(r)
			begun := time.Now()
			r.cancel(errCause)
			if err := r.wait(); !errors.Is(err, errCause) {
				t.Errorf("got %v", err)
			}
			if took := time.Since(begun); took > dialTimeout {
				t.Errorf("it took %v", took)
			}
			wantAbsent(t, oldV4)
		})
	}
}

func TestRunEndsWithTheErrorOfDone(t *testing.T) {
	s := newServer(t)
	err := Run(t.Context(), []string{oldV4}, []string{s.addr()}, func() (bool, error) {
		wantBorrowed(t, oldV4)
		return true, errCause
	})
	if !errors.Is(err, errCause) {
		t.Errorf("got %v", err)
	}
	wantAbsent(t, oldV4)
}

// After an error, the addresses that were added are removed.
func TestRunRefuses(t *testing.T) {
	s := newServer(t)
	for name, c := range map[string]struct {
		from, to []string
		want     error
		text     string
	}{
		"no port":        {[]string{oldV4, "203.0.113.8"}, []string{s.addr()}, nil, "missing port"},
		"a name":         {[]string{oldV4, "manager:2377"}, []string{s.addr()}, errNotIP, `"manager"`},
		"no such port":   {[]string{oldV4, "203.0.113.8:70000"}, []string{s.addr()}, nil, "listen as 203.0.113.8:70000"},
		"the same again": {[]string{oldV6, oldV4, oldV4}, []string{s.addr()}, nil, "address already in use"},
		"no destination": {[]string{oldV4}, nil, errNoDestination, ""},
	} {
		t.Run(name, func(t *testing.T) {
			err := Run(t.Context(), c.from, c.to, func() (bool, error) {
				t.Error("it ran")
				return true, nil
			})
			if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
				t.Errorf("got %v", err)
			}
			wantAbsent(t, oldV4)
			wantAbsent(t, oldV6)
			wantAbsent(t, "203.0.113.8:0")
		})
	}
}

var errCause = errors.New("cause")

// running is a Run that continues until it is finished or canceled.
type running struct {
	t      *testing.T
	finish atomic.Bool
	cancel context.CancelCauseFunc
	ended  chan error
}

func start(t *testing.T, from, to []string) *running {
	t.Helper()
	ctx, cancel := context.WithCancelCause(context.Background())
	r := &running{t: t, cancel: cancel, ended: make(chan error, 1)}
	go func() {
		r.ended <- Run(ctx, from, to, func() (bool, error) { return r.finish.Load(), nil })
		close(r.ended)
	}()
	t.Cleanup(func() {
		cancel(errCause)
		if err := r.wait(); err != nil && !errors.Is(err, errCause) {
			t.Error(err)
		}
		wantNoGoroutine(t)
	})
	return r
}

// wait returns the result of Run; nil the second time.
func (r *running) wait() error {
	r.t.Helper()
	select {
	case err := <-r.ended:
		return err
	case <-time.After(tier.Timeout):
		r.t.Fatal("it does not end")
		return nil
	}
}
