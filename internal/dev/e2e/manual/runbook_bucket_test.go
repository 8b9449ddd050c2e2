package manual_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"

	toxiproxy "github.com/Shopify/toxiproxy/v2/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
)

// s3Stores is a real bucket with object lock, behind a proxy that can be disconnected.
type s3Stores struct {
	server   *s3test.Server // bypasses the proxy
	bucket   string
	url      string
	cable    *toxiproxy.Proxy
	endpoint string // through the proxy
	yaml     string // the bucket in a configuration
}

// s3 starts a server and forwards these hosts to it, because the lab has no route out.
func s3(r *e2e.Runbook, hosts ...string) s3Stores {
	r.Helper()
	s := s3Stores{server: s3test.MinIO(r.T)}
	s.bucket = s.server.LockBucket(r.T)
	s.url = "s3://" + s.bucket + "/swarm"
	through, cable := s3test.Toxiproxy(r.T, s.server)
	s.cable, s.endpoint = cable, through.Endpoint
	for _, host := range hosts {
		forward(r.Fixture, host, strings.TrimPrefix(through.Endpoint, "http://"))
	}
	s.yaml = fmt.Sprintf("url: %s, endpoint: %q, credentials_file: %s, lock_mode: governance, lock_for: 1h",
		s.url, through.Endpoint, through.CredentialsFile)
	return s
}

// configure adds to the configuration that the lab wrote for a host.
func configure(r *e2e.Runbook, host, more string) {
	r.Helper()
	path := r.Node(host).ConfigFile()
	text, err := os.ReadFile(path)
	r.Check(err)
	r.Write(path, string(text)+more)
}

// forward forwards a loopback address of a host to the same address on this machine.
func forward(f *e2e.Fixture, host, address string) {
	f.Helper()
	l, err := e2e.ListenIn(f.Node(host).NetNS(), address)
	f.Check(err)
	var open sync.WaitGroup
	open.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return // the listener is closed
			}
			open.Go(func() { pipe(c, address) })
		}
	})
	f.Cleanup(func() {
		f.Check(l.Close())
		open.Wait()
	})
}

func pipe(c net.Conn, address string) {
	defer c.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer to.Close()
	var back sync.WaitGroup
	back.Go(func() {
		_, _ = io.Copy(c, to)
		_ = c.Close()
	})
	_, _ = io.Copy(to, c)
	_ = to.Close()
	back.Wait()
}
