package s3

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

const (
	// featuresTTL is how long a probe's result stays valid: servers get updates.
	featuresTTL = 30 * 24 * time.Hour
	// probeInterval keeps unrelated refusals from triggering a probe on every Put.
	probeInterval = time.Hour
)

// condition describes how a server handles If-None-Match on a write. It is empty if unknown.
type condition string

const (
	enforced condition = "enforced"
	ignored  condition = "ignored"
	rejected condition = "rejected"
)

// writeMode selects the optional headers for one kind of write. The zero value sends all of them.
type writeMode struct {
	Condition  condition `json:"if_none_match"`
	NoChecksum bool      `json:"no_sha256"` // Content-MD5 takes the place of x-amz-checksum-sha256
}

// features are the result of a probe.
type features struct {
	Single    writeMode `json:"single"`
	Multipart writeMode `json:"multipart"`
	Probed    time.Time `json:"probed"`
}

func (f features) fresh() bool { return time.Since(f.Probed).Abs() < featuresTTL }

// The drawback of each fallback.
const (
	withoutCondition = "swarmdr checks a name before it writes, but cannot detect two concurrent writers of the same name"
	withoutChecksum  = "swarmdr sends MD5 instead, and the server stores no SHA-256. The SHA-256 in the manifest is still verified"
)

// featureCache holds the features of a store's server.
type featureCache struct {
	path    string // of the file for later runs; "": none
	current atomic.Pointer[features]

	probing   sync.Mutex
	lastProbe time.Time // of this process
}

// RememberIn caches the result of a probe in a file in a local directory, so that later runs need not
// probe. Call it before any other method.
func (s *Store) RememberIn(dir string) {
	id := sha256.Sum256(fmt.Appendln(nil, s.core.EndpointURL(), s.o.Bucket, s.o.Prefix, s.o.Checksum))
	s.cache.path = filepath.Join(dir, fmt.Sprintf("bucket-%x.json", id[:8]))
	// An unreadable file only costs a probe.
	if f, _ := durable.ReadJSON[features](s.cache.path, "features"); f != nil && f.fresh() {
		s.cache.current.Store(f)
	}
}

// set ignores a file that cannot be written: that only costs the next run a probe.
func (c *featureCache) set(f features) {
	c.current.Store(&f)
	if c.path != "" && durable.MkdirAll(filepath.Dir(c.path)) == nil {
		_ = durable.WriteJSON(c.path, f)
	}
}

// features returns the detected features of the server, or else the features that the options request.
func (s *Store) features() features {
	if f := s.cache.current.Load(); f != nil {
		return *f
	}
	mode := writeMode{NoChecksum: !s.checksums()}
	return features{Single: mode, Multipart: mode}
}

// DetectFeatures detects which headers the server supports, and logs each fallback. It sends no
// request if the result is cached. Otherwise it writes two one-byte objects. They remain if the
// credentials do not allow deletion; List omits them, and Check removes them a day later.
func (s *Store) DetectFeatures(ctx context.Context) error {
	s.cache.probing.Lock()
	defer s.cache.probing.Unlock()
	if s.features().fresh() {
		return nil
	}
	return s.refreshFeatures(ctx)
}

// changedFeatures probes the server after it rejected a request that was built for old. It reports
// whether the detected features differ from old.
func (s *Store) changedFeatures(ctx context.Context, old features) bool {
	s.cache.probing.Lock()
	defer s.cache.probing.Unlock()
	if time.Since(s.cache.lastProbe) > probeInterval && s.refreshFeatures(ctx) != nil {
		return false
	}
	now := s.features()
	return now.Single != old.Single || now.Multipart != old.Multipart
}

// refreshFeatures requires the caller to hold cache.probing.
func (s *Store) refreshFeatures(ctx context.Context) error {
	f, err := s.probe(ctx)
	if err == nil || maybeUnsupported(err) { // after a broken connection the next call may try again
		s.cache.lastProbe = time.Now()
	}
	if err != nil {
		return err
	}
	s.cache.set(f)
	if f.Single.Condition != enforced || f.Multipart.Condition != enforced {
		slog.Warn("the server does not enforce If-None-Match on every write: "+withoutCondition, "store", s.URL())
	}
	if s.checksums() && (f.Single.NoChecksum || f.Multipart.NoChecksum) {
		slog.Warn("the server does not accept SHA-256 on every write: "+withoutChecksum, "store", s.URL())
	}
	return nil
}
