package autopilot

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// reportTimeout bounds the requests to dockerd and to the source of the key.
const reportTimeout = 4 * time.Second

// keyProof returns a response to the nonce that only a node with the unlock key can compute.
func keyProof(key unlock.Key, nodeID, nonce string) string {
	mac := hmac.New(sha256.New, []byte(key.Reveal()))
	fmt.Fprintf(mac, "swarmdr-spare-v1:%s:%s", nodeID, nonce)
	return hex.EncodeToString(mac.Sum(nil))
}

// report omits the values that cannot be determined. The leader treats a missing value as a reason not
// to promote.
func (s *Spare) report(ctx context.Context, nonce string) membership.Report {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	c := s.o.Config().Autopilot
	r := membership.Report{Acts: c.Acts(), Managers: c.Managers, Busy: s.isBusy(ctx)}
	nodeID, manager := s.certificate()
	if manager {
		r.Index, r.Reaches = s.logIndex(), s.o.Reaches()
	} else {
		s.addEligibility(ctx, &r, nodeID, nonce)
	}
	if !r.Busy { // under systemd a request would wait for the stopped dockerd
		r.Engine, _ = s.o.Engine.EngineVersion(ctx)
	}
	r.Port = s.port.result(s.settings().listenAddr())
	if r.Port.Error != "" && r.AdvertiseAddr != "" {
		r.Port.Error += " (the node advertises " + r.AdvertiseAddr + ")"
	}
	return r
}

// logIndex returns 0 if there is no log that can be read.
func (s *Spare) logIndex() uint64 {
	end, err := raftlog.ReadEnd(os.DirFS(s.o.Dir), *cmp.Or(s.logEnd.Load(), &raftlog.End{}))
	if err != nil {
		end = raftlog.End{}
	}
	s.logEnd.Store(&end)
	return end.Index
}

func (s *Spare) addEligibility(ctx context.Context, r *membership.Report, nodeID, nonce string) {
	r.Knows, r.JoinAddr, r.AdvertiseAddr = s.knownManagers(), s.joinAddr(ctx, nodeID), s.settings().AdvertiseAddr
	var disk unix.Statfs_t
	if unix.Statfs(s.o.Dir, &disk) == nil {
		r.DiskFree = int64(disk.Bavail * uint64(disk.Bsize))
	}
	if key, err := s.o.Key(ctx); err == nil && !key.IsZero() {
		r.KeyProof = keyProof(key, nodeID, nonce)
	}
}

// isBusy tests the locks of backups and recoveries: a hot backup takes no lease, nor does
// the recovery of a lost quorum.
func (s *Spare) isBusy(ctx context.Context) bool {
	s.testingLock.Lock()
	defer s.testingLock.Unlock()
	dir := s.o.Config().StateDir
	return Rejoining(dir) || s.isHeld() || isLocked(ctx, filepath.Join(dir, "lock")) || isLocked(ctx, filepath.Join(dir, "recover.lock"))
}

func isLocked(ctx context.Context, path string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	lock, err := durable.Lock(ctx, path)
	if err == nil {
		lock.Close()
	}
	return errors.Is(err, durable.ErrLocked)
}

// settings are the addresses in dockerd's docker-state.json.
type settings struct{ RemoteAddr, ListenAddr, AdvertiseAddr, DataPathAddr string }

// settings returns the zero value if the file is missing or damaged. dockerd then chooses the
// addresses.
func (s *Spare) settings() (saved settings) {
	if data, err := textfile.Read(filepath.Join(s.o.Dir, "docker-state.json")); err == nil {
		_ = json.Unmarshal(data, &saved)
	}
	return saved
}

func (s settings) listenAddr() string { return cmp.Or(s.ListenAddr, ":"+probe.Port) }

// joinAddr returns membership.Report.JoinAddr, with an IP address if its name has only one.
func (s *Spare) joinAddr(ctx context.Context, nodeID string) string {
	if _, done := s.restarted.Load(nodeID); done || startedAfterJoin(s.o.Dir) {
		return ""
	}
	addr := s.settings().RemoteAddr
	if host, port, err := net.SplitHostPort(addr); err == nil {
		if ips, err := net.DefaultResolver.LookupHost(ctx, host); err == nil && len(ips) == 1 {
			return net.JoinHostPort(ips[0], port)
		}
	}
	return addr
}

// startedAfterJoin reports whether dockerd was definitely started after it joined. Its API does not
// report this, but each start recreates tmp in the data root (moby daemon.go, prepareTempDir), and
// each join recreates the certificate directory.
func startedAfterJoin(dir string) bool {
	joined := birthTime(filepath.Join(dir, nodecert.Dir))
	return !joined.IsZero() && birthTime(filepath.Join(filepath.Dir(dir), "tmp")).After(joined)
}

// birthTime returns zero if the file system does not record birth times.
func birthTime(path string) time.Time {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &st) != nil || st.Mask&unix.STATX_BTIME == 0 {
		return time.Time{}
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec))
}
