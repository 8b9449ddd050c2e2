package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	toxiproxy "github.com/Shopify/toxiproxy/v2/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// GateAddr is where each host reaches the bucket, on its own loopback.
const GateAddr = "127.0.0.1:9000"

// Bucket is a swarm with one manager that backs up to a real S3 server, which
// can be cut off, and to a directory.
type Bucket struct {
	*Fixture
	URL    string
	Config string
	Cable  *toxiproxy.Proxy
}

// NewBucket has object lock.
func NewBucket(t *testing.T) *Bucket {
	t.Helper()
	b := &Bucket{Fixture: NewFixture(t, lab.Options{Managers: 1, Autolock: true})}
	server := s3test.MinIO(t)
	b.URL = "s3://" + server.LockBucket(t) + "/swarm"
	server, b.Cable = s3test.Toxiproxy(t, server)
	b.Configure(server, "  lock_mode: governance\n  lock_for: 1h\n")
	return b
}

// Configure has m1 back up to the bucket, and to the directory.
func (b *Bucket) Configure(server *s3test.Server, lock string) {
	b.Helper()
	b.Config = filepath.Join(b.Dir, "config.yaml")
	b.Write(b.Config, fmt.Sprintf("%srecipients: [%s]\nstores:\n- url: %s\n  endpoint: %s\n  credentials_file: %s\n%s- %s\n",
		b.Read(b.Node("m1").ConfigFile()), b.Recipient, b.URL, server.Endpoint, server.CredentialsFile, lock, b.Store()))
}
