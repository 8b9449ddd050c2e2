package rpc

import (
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

const rawRequest = "GET /v1/local HTTP/1.1\r\nHost: m1\r\nConnection: close\r\n\r\n"

// wire counts the bytes received below TLS.
type wire struct {
	net.Conn
	got strings.Builder
}

func (w *wire) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.got.Write(p[:n])
	return n, err
}

// rawCall calls without any code of this package. It returns the application
// data that it received, and all bytes.
func rawCall(t *testing.T, addr string, conf *tls.Config) (answer, bytes string) {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(minute)))
	w := &wire{Conn: conn}
	if conf == nil {
		_, err := io.WriteString(w, rawRequest)
		require.NoError(t, err)
		got, _ := io.ReadAll(w) // an error counts as EOF
		return string(got), w.got.String()
	}
	c := tls.Client(w, conf)
	if err := c.Handshake(); err != nil {
		return "", w.got.String()
	}
	_, _ = io.WriteString(c, rawRequest)
	got, _ := io.ReadAll(c)
	return string(got), w.got.String()
}

func showing(pair *tls.Certificate) *tls.Config {
	return &tls.Config{
		InsecureSkipVerify: true, NextProtos: []string{protocol}, MinVersion: tls.VersionTLS12,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair, nil },
	}
}

func with(conf *tls.Config, change func(*tls.Config)) *tls.Config {
	change(conf)
	return conf
}

// Only a manager of this cluster gets an answer. Nobody else gets a byte of HTTP, and the log explains
// why.
func TestWhoIsRefused(t *testing.T) {
	s := newSwarm(t)
	other := newAuthority(t)
	good := s.ca.issue(node{})
	cases := []struct {
		name string
		conf *tls.Config
		why  string
	}{
		{"a worker", showing(s.ca.issue(node{roles: []string{"swarm-worker"}})), "its role is"},
		{"a worker that is also a manager", showing(s.ca.issue(node{roles: []string{"swarm-worker", nodecert.ManagerRole}})), "not a node certificate"},
		{"expired", showing(s.ca.issue(node{from: ago(48), until: ago(1)})), "has expired"},
		{"not yet valid", showing(s.ca.issue(node{from: ago(-1)})), "is not yet valid"},
		{"another swarm", showing(other.issue(node{cluster: "anotheranotheranotheranot"})), "unknown authority"},
		{"another CA with this cluster's names", showing(other.issue(node{})), "unknown authority"},
		{"this CA with another cluster's name", showing(s.ca.issue(node{cluster: "anotheranotheranotheranot"})), "it belongs to cluster"},
		{"signed by itself with the same names", showing(selfSigned(t)), "unknown authority"},
		{"signed by a manager", showing(signedByNode(s.ca)), "unknown authority"},
		{"demoted", showing(s.ca.issue(node{id: "demoteddemoteddemoteddemo"})), "not a manager now"},
		{"a node without a name", showing(s.ca.issue(node{id: "../m2"})), "names no node"},
		{"a certificate for servers alone", showing(s.ca.issue(node{usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})), "key usage"},
		{"a stolen certificate without its key", showing(&tls.Certificate{Certificate: good.Certificate, PrivateKey: newKey(t)}), "invalid signature"},
		{"too many certificates", showing(longChain(good)), "9 certificates"},
		{"no certificate", with(showing(good), func(c *tls.Config) { c.GetClientCertificate = nil }), "didn't provide a certificate"},
		{"TLS 1.2", with(showing(good), func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 }), "unsupported versions"},
		{"another protocol", with(showing(good), func(c *tls.Config) { c.NextProtos = []string{"h2"} }), "application protocol"},
		{"no protocol", with(showing(good), func(c *tls.Config) { c.NextProtos = nil }), "does not support"},
		{"no TLS", nil, "does not look like a TLS handshake"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := &swarm{t, s.ca, s.roster}
			var asked atomic.Int32
			a := s.agent(backend{local: func(context.Context) (health.Local, error) {
				asked.Add(1)
				return health.Local{}, nil
			}})
			answer, bytes := rawCall(t, a.Addr, c.conf)
			if answer != "" || strings.Contains(bytes, "HTTP") || asked.Load() != 0 {
				t.Errorf("asked %d times, answered %q", asked.Load(), answer)
			}
			if c.conf == nil && bytes != "" {
				t.Errorf("%q came back", bytes)
			}
			require.Until(t, "the refusal is logged", func() bool { return a.log.String() != "" })
			if got := a.log.String(); !strings.Contains(got, c.why) || strings.Count(got, "\n") != 1 {
				t.Errorf("want %q in\n%s", c.why, got)
			}
			if answer, _ := rawCall(t, a.Addr, showing(good)); !strings.HasPrefix(answer, "HTTP/1.1 200 OK") || asked.Load() != 1 {
				t.Errorf("a manager is answered %q", answer)
			}
		})
	}
}

func ago(hours int) time.Time { return time.Now().Add(-time.Duration(hours) * time.Hour) }

func selfSigned(t *testing.T) *tls.Certificate {
	a := newAuthority(t)
	like := *a.issue(node{}).Leaf
	like.PublicKey = &a.key.PublicKey
	cert := create(t, &like, &like, &a.key.PublicKey, a.key)
	return &tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: a.key}
}

// signedByNode returns a certificate that a manager could sign with its own key.
func signedByNode(ca *authority) *tls.Certificate {
	manager := ca.issue(node{})
	sub := &authority{ca.t, manager.Leaf, manager.PrivateKey.(*ecdsa.PrivateKey)}
	return sub.issue(node{behind: []*x509.Certificate{manager.Leaf}})
}

func longChain(pair *tls.Certificate) *tls.Certificate {
	long := &tls.Certificate{PrivateKey: pair.PrivateKey}
	for range maxChain + 1 {
		long.Certificate = append(long.Certificate, pair.Certificate[0])
	}
	return long
}
