package swarmdir

import (
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// ReadNodeKey reads the node key of a manager without decrypting it.
func ReadNodeKey(fsys fs.FS) ([]byte, unlock.Info, error) {
	file, err := snapshot.ReadNodeKey(fsys)
	if err != nil {
		return nil, unlock.Info{}, err
	}
	info, err := unlock.InspectNodeKey(file)
	if err != nil || info.HasDEK {
		return file, info, err
	}
	if _, err := fs.Stat(fsys, "raft"); err != nil { // Docker 1.12 had no key for the log
		return nil, info, raftlog.ErrWorkerDir
	}
	return file, info, nil
}

// ClusterID returns the cluster that the node certificate names, or "" if there
// is no certificate. Damage after the first certificate of the file does not matter.
func ClusterID(fsys fs.FS) string {
	file, err := textfile.ReadFS(fsys, nodecert.CertFile)
	if err != nil {
		return ""
	}
	block, _ := pem.Decode(file)
	if block == nil {
		return ""
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return ""
	}
	return strings.Join(cert.Subject.Organization, " ")
}

// SwarmKey returns the swarm's unlock key as of the end of the log.
func (s *Source) SwarmKey() (known *unlock.Known, err error) {
	err = s.retry(func() error {
		known, err = s.readSwarmKey()
		return err
	})
	return known, err
}

func (s *Source) readSwarmKey() (*unlock.Known, error) {
	log, err := s.openLog()
	if err != nil {
		return nil, err
	}
	state, err := log.State(raftlog.StateOptions{})
	if err != nil {
		return nil, err
	}
	cluster, err := state.Cluster()
	if err != nil {
		return nil, err
	}
	key, err := snapshot.UnlockKey(cluster)
	if err != nil {
		return nil, err
	}
	return &unlock.Known{Fingerprint: key.Fingerprint(), Version: cluster.Meta.Version.Index}, nil
}
