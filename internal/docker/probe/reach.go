package probe

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"
)

// Endpoint is a port of a host. Network is "tcp" or "udp".
type Endpoint struct {
	Host    string `json:"host,omitempty"`
	Port    string `json:"port"`
	Network string `json:"network"`
}

// Name returns the port as firewalls write it, such as 2377/tcp.
func (e Endpoint) Name() string { return e.Port + "/" + e.Network }

func (e Endpoint) addr() string { return net.JoinHostPort(e.Host, e.Port) }

// ListenOptions prepare a host for Dial by the others.
type ListenOptions struct {
	// Host is the address that the others dial. The default is the one from which this host reaches Manager, which
	// dockerd chooses too.
	Host    string     `json:"host,omitempty"`
	Manager string     `json:"manager,omitempty"`
	Ports   []Endpoint `json:"ports"`
	// MayBind means that dockerd is in no swarm, and so cannot need the ports meanwhile.
	MayBind bool `json:"may_bind,omitempty"`
}

// Listening describes a host that is ready for Dial.
type Listening struct {
	Host string `json:"host"`
	// IsOwn means that an interface has that address. Ports are the names of those that answer.
	IsOwn bool     `json:"is_own"`
	Ports []string `json:"ports"`
}

// The datagrams differ, so that two listeners cannot keep each other busy.
const ping, pong = "swarmdr ping", "swarmdr pong"

// Listen answers on the free ports until stop is called. Without a listener, a firewall that rejects
// connections looks like an open port.
func Listen(ctx context.Context, o ListenOptions) (l Listening, stop func()) {
	l.Host = o.Host
	if l.Host == "" && o.Manager != "" {
		l.Host = sourceFor(o.Manager)
	}
	if l.Host == "" {
		return l, func() {}
	}
	var local string // behind NAT, any address
	if conn, err := net.ListenPacket("udp", net.JoinHostPort(l.Host, "0")); err == nil {
		_ = conn.Close()
		l.IsOwn = true
		local = l.Host
	}
	var listeners []io.Closer
	for _, e := range o.Ports {
		e.Host = local
		if o.MayBind {
			if listener, err := serve(e); err == nil {
				listeners = append(listeners, listener)
				l.Ports = append(l.Ports, e.Name())
				continue
			}
		}
		if e.Network == "tcp" && l.IsOwn && connect(ctx, e.addr()) == nil {
			l.Ports = append(l.Ports, e.Name())
		}
	}
	return l, func() {
		for _, listener := range listeners {
			listener.Close()
		}
	}
}

// sourceFor sends nothing. It returns "" without a route.
func sourceFor(host string) string {
	conn, err := net.Dial("udp", net.JoinHostPort(host, Port))
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	return conn.LocalAddr().(*net.UDPAddr).IP.String()
}

func serve(e Endpoint) (io.Closer, error) {
	if e.Network == "tcp" {
		return net.Listen("tcp", e.addr()) // the kernel completes the handshakes
	}
	conn, err := net.ListenPacket("udp", e.addr())
	if err != nil {
		return nil, err
	}
	go func() {
		text := make([]byte, len(ping))
		for {
			n, from, err := conn.ReadFrom(text)
			if err != nil {
				return
			}
			if string(text[:n]) == ping {
				_, _ = conn.WriteTo([]byte(pong), from) // the sender tries again
			}
		}
	}()
	return conn, nil
}

// Outcome is the result of Dial for one endpoint.
type Outcome string

// The outcomes. Rejected is also that of a port on which nothing listens.
const (
	Open     Outcome = "open"
	Rejected Outcome = "connection refused"
	Dropped  Outcome = "timeout"
	NoRoute  Outcome = "no route to host"
	Unknown  Outcome = "unknown error"
)

// Each attempt of Dial has the time for TCP to repeat its first packet.
const (
	dialAttempts = 3
	dialTimeout  = 1500 * time.Millisecond
)

// Dial tries all endpoints in parallel, and returns the outcomes in their order. Only Listen answers on a UDP port.
func Dial(ctx context.Context, endpoints []Endpoint) []Outcome {
	outcomes := make([]Outcome, len(endpoints))
	var wg sync.WaitGroup
	for i, e := range endpoints {
		wg.Go(func() {
			for range dialAttempts {
				if outcomes[i] = outcomeOf(dial(ctx, e)); outcomes[i] != Dropped {
					return
				}
			}
		})
	}
	wg.Wait()
	return outcomes
}

func dial(ctx context.Context, e Endpoint) error {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, e.Network, e.addr())
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if e.Network == "tcp" {
		return nil
	}
	_ = conn.SetDeadline(time.Now().Add(dialTimeout))
	if _, err = io.WriteString(conn, ping); err == nil {
		_, err = conn.Read(make([]byte, len(pong)))
	}
	return err
}

func outcomeOf(err error) Outcome {
	switch {
	case err == nil:
		return Open
	case errors.Is(err, syscall.ECONNREFUSED):
		return Rejected
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return NoRoute
	case isTimeout(err):
		return Dropped
	}
	return Unknown
}
