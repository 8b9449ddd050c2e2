package ship

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	keyTimeout = 30 * time.Second
	// keptDEKs is how many earlier key sets are kept to decrypt entries that are not shipped yet.
	keptDEKs = 8
)

// keys caches the node's keys. A new unlock key does not change the key of the log, so shipping
// continues while the configured unlock key is stale.
type keys struct {
	cluster string
	sealer  *delta.Sealer
	written time.Time // modification time of the files in use
	trust   string    // see credentials
	loading bool
	retry   backoff
	err     error // why newer files are not in use
}

// credentials are the node's certificates and decrypted keys.
type credentials struct {
	written time.Time
	key     *unlock.NodeKey
	cert    []byte
	// trust changes with the unlock key and the CA. It contains no secret.
	trust string
}

// Check returns why the log cannot be shipped with these options. It contacts no store.
func (s *Shipper) Check(ctx context.Context) error {
	if err := s.CheckDir(ctx, s.Dir); err != nil {
		return err
	}
	log, err := openTail(s.Dir)
	if err != nil {
		return err
	}
	defer log.Close()
	return (&session{Shipper: s, log: log}).openKeys(ctx)
}

func (s *session) openKeys(ctx context.Context) error {
	c, err := s.readCredentials(ctx)
	if err != nil {
		return err
	}
	s.keys.cluster = swarmdir.ClusterID(os.DirFS(s.Dir))
	if s.keys.sealer, err = delta.NewSealer(s.keys.cluster, s.nodeID(), s.Recipients, s.Signer); err != nil {
		return err
	}
	return s.useCredentials(c)
}

func (s *session) nodeID() string { return s.log.End().Self.NodeID }

// keysWritten returns when dockerd last wrote key, certificate or CA. It renames each into place,
// which changes the directory.
func (s *Shipper) keysWritten() time.Time {
	info, err := fs.Stat(os.DirFS(s.Dir), nodecert.Dir)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// timeGrain is longer than the resolution of file times. Files that changed within it may change again
// without a new timestamp.
const timeGrain = 20 * time.Millisecond

func (s *Shipper) readCredentials(ctx context.Context) (c credentials, err error) {
	if c.written = s.keysWritten(); time.Since(c.written).Abs() < timeGrain {
		time.Sleep(timeGrain)
	}
	dir := os.DirFS(s.Dir)
	file, info, err := swarmdir.ReadNodeKey(dir)
	if err != nil {
		return c, err
	}
	var key unlock.Key
	if info.Locked {
		if key, err = s.Key(ctx); err != nil {
			return c, err
		}
	}
	if c.key, err = unlock.OpenNodeKey(file, key); err != nil {
		return c, err
	}
	root, errRoot := textfile.ReadFS(dir, delta.RootFile)
	c.cert, err = textfile.ReadFS(dir, nodecert.CertFile)
	c.trust = fmt.Sprintf("%x %s\n", sha256.Sum256(root), key.Fingerprint())
	return c, errors.Join(err, errRoot)
}

func (s *session) useCredentials(c credentials) error {
	s.log.deks = slices.Insert(s.log.deks[:min(len(s.log.deks), keptDEKs)], 0, c.key.DEKs())
	if err := s.keys.sealer.Endorse(c.cert, c.key); err != nil {
		return err
	}
	s.keys.written = c.written
	s.keys.trust = c.trust
	s.keys.retry = backoff{}
	return nil
}

// refreshKeys reads the files again if they changed.
func (s *session) refreshKeys() {
	k := &s.keys
	if k.loading || s.keysWritten().Equal(k.written) || !s.due(k.retry.until) {
		return
	}
	k.loading = true
	s.start(keyTimeout, func(ctx context.Context) func() {
		c, err := s.readCredentials(ctx)
		return func() {
			if err == nil {
				err = s.useCredentials(c)
			}
			if err != nil && k.err == nil {
				s.Log.Warn("the new node key is unusable, so shipping continues with the old key", "err", err)
			}
			if k.loading, k.err = false, err; err != nil {
				k.retry.fail(maxRetryDelay)
			}
		}
	})
}
