package rpc

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// retryInterval is the pause before retrying unreadable files that have not changed. The
// key command may be slow.
const retryInterval = 5 * time.Second

// IdentityOptions specify where the identity of this node is, and which peers it trusts. The functions
// may be called at any time, and concurrently.
type IdentityOptions struct {
	// Dir is the swarm directory.
	Dir string
	// Other returns files to read instead of Dir, for example a snapshot. If it is
	// nil or returns nil, Dir is read.
	Other func() fs.FS
	// Key returns the unlock key. It is called if the node key is locked. It may be nil.
	Key func() (unlock.Key, error)
	// Roots returns CAs to trust in addition to the CA in Dir: the CAs in the log during a rotation.
	// It may be nil.
	Roots func() []*x509.Certificate
	// Manager reports whether a node is a manager now. A demoted or removed manager keeps a valid
	// certificate for up to 90 days. The function must be fast. If it is nil, no node counts as a
	// manager.
	Manager func(nodeID string) bool
	// orWorker lets this node itself be a worker, and admitsWorkers lets its callers be workers.
	orWorker, admitsWorkers bool
}

// Identity is how a node authenticates to other agents, and whom it trusts. It is safe for concurrent
// use. Printing it shows no secrets.
type Identity struct {
	o       IdentityOptions
	loading sync.Mutex
	last    atomic.Pointer[loaded]
	// parent is the identity of the same node whose credentials apply until this one has read its own. It may be nil.
	parent *Identity
}

// loaded is the result of the last reading: credentials or an error, or both if
// the new files are unusable and the old credentials are still valid.
type loaded struct {
	creds *credentials
	err   error
	stamp string
	at    time.Time
}

// credentials are immutable.
type credentials struct {
	nodeID    string
	clusterID string
	leaf      *x509.Certificate
	chain     [][]byte
	signer    func() crypto.Signer
	roots     []*x509.Certificate
}

// NewIdentity does not read the files yet, because a node may get its
// certificate later.
func NewIdentity(o IdentityOptions) *Identity { return &Identity{o: o} }

// SwarmIdentity is NewIdentity for a command on a manager of a swarm that has a leader. It sets o.Roots
// to the swarm's CA certificates. During a rotation of the CA, it needs o.Key to read them from the log.
func SwarmIdentity(ctx context.Context, client *engine.Client, o IdentityOptions) (*Identity, error) {
	cluster, err := client.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	pem := cluster.Root
	if cluster.Rotating {
		key, err := o.Key()
		if err != nil {
			return nil, err
		}
		if pem, err = health.LoggedRoots(o.Dir, key); err != nil {
			return nil, err
		}
	}
	roots, err := nodecert.Parse([]byte(pem))
	if err != nil {
		return nil, fmt.Errorf("read the CA of the swarm: %v", err)
	}
	o.Roots = func() []*x509.Certificate { return roots }
	return NewIdentity(o), nil
}

// NodeID returns the node ID in the certificate. Its error is ErrNoIdentity.
func (i *Identity) NodeID() (string, error) {
	c, err := i.current()
	if err != nil {
		return "", err
	}
	return c.nodeID, nil
}

// ClusterID returns the cluster ID in the certificate.
func (i *Identity) ClusterID() (string, error) {
	c, err := i.current()
	if err != nil {
		return "", err
	}
	return c.clusterID, nil
}

// String returns a constant.
func (i *Identity) String() string { return "identity" }

// GoString returns a constant.
func (i *Identity) GoString() string { return "identity" }

// current reads the files again if they changed. While another goroutine reads
// them, it returns the old credentials.
func (i *Identity) current() (*credentials, error) {
	stamp := stampOf(i.o.files())
	last := i.last.Load()
	if last.fresh(stamp) {
		return last.answer()
	}
	if !i.loading.TryLock() {
		if last != nil && last.creds != nil {
			return last.answer()
		}
		i.loading.Lock()
	}
	defer i.loading.Unlock()
	if last = i.last.Load(); last.fresh(stamp) {
		return last.answer()
	}
	next := &loaded{stamp: stamp}
	next.creds, next.err = i.o.load(i.earlierCredentials())
	next.at = time.Now()
	i.last.Store(next)
	return next.answer()
}

// earlierCredentials falls back to the parent, because the first use may come after the unlock key has been replaced.
func (i *Identity) earlierCredentials() *credentials {
	own := i.last.Load().credentials()
	if own != nil || i.parent == nil {
		return own
	}
	return i.parent.last.Load().credentials()
}

func (l *loaded) fresh(stamp string) bool {
	return l != nil && l.stamp == stamp && (l.err == nil || time.Since(l.at) < retryInterval)
}

func (l *loaded) credentials() *credentials {
	if l == nil {
		return nil
	}
	return l.creds
}

func (l *loaded) answer() (*credentials, error) {
	if l.creds != nil {
		return l.creds, nil
	}
	return nil, fmt.Errorf("%w: %w", ErrNoIdentity, l.err)
}

// load reads the files. If they are temporarily unusable, the old certificate and key of the same node
// stay in use. That happens between the two writes of a dockerd that renews its certificate, or if the
// unlock key is an old one.
func (o *IdentityOptions) load(old *credentials) (*credentials, error) {
	c, err := o.read()
	if errors.Is(err, errKeyMismatch) { // one file was read before dockerd wrote both
		c, err = o.read()
	}
	if err == nil {
		return c, nil
	}
	if old == nil || errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if c != nil && (c.nodeID != old.nodeID || c.clusterID != old.clusterID) {
		return nil, err
	}
	return old.withRoots(c), err
}

func (o *IdentityOptions) files() fs.FS {
	if o.Other != nil {
		if other := o.Other(); other != nil {
			return other
		}
	}
	return os.DirFS(o.Dir)
}

// read returns the certificates even if the key cannot be used.
func (o *IdentityOptions) read() (*credentials, error) {
	files := o.files()
	c, err := readCertificates(files, o.orWorker)
	if err == nil {
		c.signer, err = o.readSigner(files, c.leaf)
	}
	return c, err
}

func (c *credentials) withRoots(read *credentials) *credentials {
	kept := *c
	if read != nil {
		kept.roots = read.roots
	}
	return &kept
}

// pair returns the certificate for TLS. It contains the key, so it is created
// for each use and not kept.
func (c *credentials) pair() *tls.Certificate {
	return &tls.Certificate{Certificate: c.chain, Leaf: c.leaf, PrivateKey: c.signer()}
}
