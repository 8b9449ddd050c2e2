package nodedir

import (
	"encoding/asn1"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// CertificateAs returns a certificate file that makes the node key of a manager's directory
// the key of another manager. It is signed by the CA in st. That CA may be newer than the one
// in the directory, if st includes shipped entries.
func CertificateAs(dir fs.FS, st *raftlog.State, nodeID string) ([]byte, error) {
	cluster, err := st.Cluster()
	if err != nil {
		return nil, err
	}
	if !HasCAKey(&cluster.RootCA) {
		return nil, errors.New("the swarm's CA is external, so the log has no CA key")
	}
	roots, err := nodecert.Parse(cluster.RootCA.CACert)
	if err != nil {
		return nil, fmt.Errorf("read CA certificate: %v", err)
	}
	leaf, err := ReadLeaf(dir)
	if err != nil {
		return nil, err
	}
	if i := slices.Index(leaf.DNSNames, leaf.Subject.CommonName); i >= 0 {
		leaf.DNSNames[i] = nodeID
	}
	leaf.Subject.CommonName = nodeID
	if leaf.RawSubject, err = asn1.Marshal(leaf.Subject.ToRDNSequence()); err != nil {
		return nil, fmt.Errorf("encode certificate subject: %v", err)
	}
	return reissue(leaf, cluster, nodecert.Pool(roots), time.Now())
}

// becomeOtherVoter writes the certificates of r.NodeID to dst, and returns its raft member.
func (r Recovered) becomeOtherVoter(dst string, st *raftlog.State) (raftlog.Member, error) {
	i := slices.IndexFunc(st.Members, func(m raftlog.Member) bool { return m.NodeID == r.NodeID })
	if i < 0 {
		return raftlog.Member{}, fmt.Errorf("node %s is not a voter in the entries that are kept", r.NodeID)
	}
	cluster, err := st.Cluster()
	if err != nil {
		return raftlog.Member{}, err
	}
	cert, err := CertificateAs(r.Source, st, r.NodeID)
	if err != nil {
		return raftlog.Member{}, fmt.Errorf("issue a certificate for node %s: %w", r.NodeID, err)
	}
	return st.Members[i], errors.Join(
		durable.WriteFile(filepath.Join(dst, nodecert.CertFile), cert, 0o644),
		durable.WriteFile(filepath.Join(dst, nodecert.RootFile), cluster.RootCA.CACert, 0o644),
	)
}
