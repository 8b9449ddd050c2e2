package snapshot

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// checkState checks that all objects belong to one swarm, and that this manager
// is a member of it.
func (i *inspector) checkState() {
	if i.state == nil {
		return
	}
	self := i.log.Self()
	if n := i.state.Newer(); n > 0 {
		i.note("format", StatusWarning, "%s fields from a Docker Engine that is newer than this program; the fields are preserved", words.Count(n, "object has", "objects have"))
	}
	voter := slices.ContainsFunc(i.state.Members, func(m raftlog.Member) bool { return m.RaftID == self.RaftID })
	i.require("membership", voter, fmt.Sprintf("this manager (raft ID %x)", self.RaftID), "a voter, and the swarm has "+words.Count(len(i.state.Members), "voter", "voters"))
	_, known := i.state.Object(raftlog.KindNode, self.NodeID)
	i.require("node-object", known, "its node "+self.NodeID, "in the swarm")
	cluster, err := i.state.Cluster()
	if err != nil {
		i.note("cluster", StatusDamaged, "%v", err)
		return
	}
	i.require("cluster", cluster.Spec.Annotations.Name == "default", "the only cluster object, "+cluster.ID+",", "named default")
	i.checkUnlockKey(cluster)
	if len(cluster.RootCA.CAKey) > 0 {
		i.note("ca-key", StatusOK, "the log contains the CA key, so certificates can be renewed from it")
	} else {
		i.note("ca-key", StatusWarning, "the CA is external, so certificates cannot be renewed from the log")
	}
}

// require reports "SUBJECT is PROPERTY" as ok if it holds, and otherwise its negation as damage.
func (i *inspector) require(check string, holds bool, subject, property string) {
	if holds {
		i.note(check, StatusOK, "%s is %s", subject, property)
		return
	}
	i.note(check, StatusDamaged, "%s is not %s", subject, property)
}

// checkUnlockKey compares the node key with the unlock key in the cluster
// object. They can differ if the manager was down.
func (i *inspector) checkUnlockKey(cluster *api.Cluster) {
	const check = "unlock-key"
	if i.nodeKey == nil {
		return
	}
	current, err := UnlockKey(cluster)
	if err != nil {
		i.note(check, StatusDamaged, "read the unlock key in the cluster object: %v", err)
		return
	}
	version := i.nodeKey.KEKVersion()
	latest := cluster.Meta.Version.Index
	switch {
	case version > latest:
		i.note(check, StatusWarning, "kek-version %d of the node key is higher than version %d of the cluster, so dockerd would not accept a new unlock key", version, latest)
	case i.nodeKey.Locked() && current.IsZero():
		i.note(check, StatusWarning, "the node key is locked, but the swarm is not: autolock was disabled while this manager was down")
	case !i.nodeKey.Locked() && !current.IsZero():
		i.note(check, StatusWarning, "the swarm is locked, but the node key is not: autolock was enabled while this manager was down, or the key was stripped")
	case i.nodeKey.Locked() && !current.Equal(i.o.Key):
		i.note(check, StatusWarning, "the unlock key is out of date (%s): the swarm has rotated to %s", i.o.Key.Fingerprint(), current.Fingerprint())
	case i.nodeKey.Locked():
		i.note(check, StatusOK, "the unlock key is current (%s)", current.Fingerprint())
	default:
		i.note(check, StatusOK, "neither the swarm nor the node key is locked")
	}
}

// UnlockKey returns the unlock key that a cluster object holds, the zero Key if
// autolock is off. The error is a *unlock.KeyFormatError.
func UnlockKey(cluster *api.Cluster) (unlock.Key, error) {
	for _, k := range cluster.UnlockKeys {
		if k.Subsystem == "swarm-manager" { // ca.ManagerRole of swarmkit
			return unlock.NewKey(k.Key)
		}
	}
	return unlock.Key{}, nil
}

// checkCertificates checks the certificates against the log, the key and the
// cluster, as far as these could be read.
func (i *inspector) checkCertificates() {
	const check = "certificates"
	chain, err := readCertificates(i.fsys, nodecert.CertFile)
	if err == nil {
		var roots []*x509.Certificate
		if roots, err = readCertificates(i.fsys, nodecert.RootFile); err == nil {
			i.checkChain(chain, roots)
			return
		}
	}
	if errors.Is(err, fs.ErrPermission) {
		i.note(check, StatusSkipped, "%v", err)
		return
	}
	i.note(check, StatusDamaged, "%v", err)
}

func (i *inspector) checkChain(chain, roots []*x509.Certificate) {
	leaf := chain[0]
	i.require("certificate-chain", IsIssuedBy(roots, chain), "the node certificate", "from the CA in "+nodecert.RootFile)
	i.require("certificate-role", slices.Contains(leaf.Subject.OrganizationalUnit, "swarm-manager"), "the certificate", "for the manager role")
	if i.log != nil {
		i.require("certificate-node", leaf.Subject.CommonName == i.log.Self().NodeID, "the certificate", "for the node that wrote the log")
	}
	if i.nodeKey != nil {
		i.require("certificate-key", samePublicKey(leaf, i.nodeKey) == nil, "the certificate", "for the node key")
	}
	i.checkIssuer(chain, roots)
	i.checkDates(leaf)
}

func (i *inspector) checkIssuer(chain, roots []*x509.Certificate) {
	if i.state == nil {
		return
	}
	cluster, err := i.state.Cluster()
	if err != nil {
		return // checkState has reported it
	}
	i.require("certificate-cluster", slices.Equal(chain[0].Subject.Organization, []string{cluster.ID}), "the certificate", "for cluster "+cluster.ID)
	const check = "certificate-ca"
	own, err := parseCertificates(nodecert.RootFile, cluster.RootCA.CACert)
	known := err == nil && IsIssuedBy(own, chain)
	switch {
	case !known && cluster.RootCA.RootRotation != nil:
		i.note(check, StatusWarning, "the swarm is rotating its CA, and this certificate is from the other CA")
	case known && !slices.EqualFunc(roots, own, (*x509.Certificate).Equal):
		i.note(check, StatusWarning, "the certificate is from the CA of the cluster object, which is not byte for byte the CA in %s; join tokens contain its digest", nodecert.RootFile)
	default:
		i.require(check, known, "the certificate", "from the CA of the cluster object")
	}
}

func (i *inspector) checkDates(leaf *x509.Certificate) {
	const check = "certificate-dates"
	switch {
	case i.o.Now.After(leaf.NotAfter):
		i.note(check, StatusWarning, "the certificate expired on %s; force-new-cluster accepts it anyway (swarmkit#1919)", units.Time(leaf.NotAfter))
	case i.o.Now.Before(leaf.NotBefore):
		i.note(check, StatusWarning, "the certificate is not valid before %s, so dockerd will not start. Check the clock", units.Time(leaf.NotBefore))
	default:
		i.note(check, StatusOK, "valid until %s", units.Time(leaf.NotAfter))
	}
}
