package health

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// keyCheckInterval is how long a successful check is cached while the node key is unchanged. The
// unlock key may come from a vault.
const keyCheckInterval = 10 * time.Minute

// keyCheck is the last successful check.
type keyCheck struct {
	file        [sha256.Size]byte // digest of the node key
	opened      time.Time
	fingerprint string // of the unlock key
}

func (l *Inspector) checkKey(ctx context.Context, local *Local) {
	file, err := textfile.Read(filepath.Join(l.o.Dir, nodecert.KeyFile))
	info := unlock.Info{}
	if err == nil {
		info, err = unlock.InspectNodeKey(file)
	}
	if err != nil {
		local.Key, local.KeyError = quorum.KeyUnknown, fmt.Sprintf("read node key: %v", err)
		return
	}
	local.Autolock = info.Locked
	if !info.Locked {
		return
	}
	local.Key, err = l.keyState(ctx, file)
	local.KeyOpens = local.Key == quorum.KeyOpens
	if err != nil {
		local.KeyError = err.Error()
	}
	if local.Key == quorum.KeyWrong && l.o.KeySource != nil {
		local.KeySource = l.o.KeySource()
	}
	if !local.KeyOpens {
		return
	}
	l.mu.Lock()
	local.KeyFingerprint = l.key.fingerprint
	l.mu.Unlock()
	if l.o.StateDir != "" {
		l.readEscrow(local)
	}
}

func (l *Inspector) readEscrow(local *Local) {
	history, err := keyring.Load(l.o.StateDir)
	if err != nil {
		local.addError(err)
		return
	}
	if e := history.Find(local.ClusterID, local.KeyFingerprint); e != nil {
		local.KeyCopied = !e.Copied.IsZero()
	}
	if l.o.Escrow != nil && l.o.Escrow() {
		local.Escrow = quorum.EscrowNone
	}
	for _, e := range history.Keys {
		if e.ClusterID != local.ClusterID || len(e.Escrows) == 0 {
			continue
		}
		if e.Fingerprint == local.KeyFingerprint {
			local.Escrow = quorum.EscrowKnown
			return
		}
		local.Escrow = quorum.EscrowOld
	}
}

func (l *Inspector) keyState(ctx context.Context, file []byte) (quorum.KeyState, error) {
	sum := sha256.Sum256(file)
	l.mu.Lock()
	before := l.key
	l.mu.Unlock()
	if before.file == sum && time.Since(before.opened) < keyCheckInterval {
		return quorum.KeyOpens, nil
	}
	state, fingerprint, err := l.tryKey(ctx, file)
	if state == quorum.KeyOpens {
		l.mu.Lock()
		l.key = keyCheck{sum, time.Now(), fingerprint}
		l.mu.Unlock()
	}
	return state, err
}

func (l *Inspector) tryKey(ctx context.Context, file []byte) (state quorum.KeyState, fingerprint string, err error) {
	if l.o.Key == nil {
		return quorum.KeyNone, "", nil
	}
	key, err := l.o.Key(ctx)
	if err != nil {
		return quorum.KeyUnknown, "", err
	}
	if key.IsZero() {
		return quorum.KeyNone, "", nil
	}
	_, err = unlock.OpenNodeKey(file, key)
	switch {
	case err == nil:
		return quorum.KeyOpens, key.Fingerprint(), nil
	case errors.Is(err, unlock.ErrWrongKey):
		return quorum.KeyWrong, "", err
	}
	return quorum.KeyUnknown, "", err
}

// readCertificates finds the earliest expiry in the node's chain and among the roots.
func (l *Inspector) readCertificates(local *Local) {
	node, err := readCertificates(l.o.Dir, nodecert.CertFile)
	local.addError(err)
	for i, c := range node {
		if i == 0 {
			local.CertificateNotBefore = c.NotBefore
			local.CertificateNotAfter = c.NotAfter
			if local.NodeID == "" {
				local.NodeID = c.Subject.CommonName
			}
			if len(c.Subject.Organization) > 0 {
				local.ClusterID = c.Subject.Organization[0]
			}
		}
		if c.NotAfter.Before(local.CertificateNotAfter) {
			local.CertificateNotAfter = c.NotAfter
		}
	}
	roots, err := readCertificates(l.o.Dir, nodecert.RootFile)
	local.addError(err)
	for i, c := range roots {
		if i == 0 || c.NotAfter.Before(local.RootNotAfter) {
			local.RootNotAfter = c.NotAfter
		}
	}
}

// ClusterID reads the cluster ID from the node certificate in a swarm directory.
func ClusterID(dir string) (string, error) {
	node, err := readCertificates(dir, nodecert.CertFile)
	if err != nil {
		return "", err
	}
	if len(node[0].Subject.Organization) == 0 {
		return "", errors.New("read certificate swarm-node.crt: it names no cluster")
	}
	return node[0].Subject.Organization[0], nil
}

func readCertificates(dir, name string) ([]*x509.Certificate, error) {
	data, err := textfile.Read(filepath.Join(dir, name))
	if err != nil {
		return nil, fmt.Errorf("read certificate: %v", err)
	}
	certs, err := nodecert.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("read certificate %s: %v", filepath.Base(name), err)
	}
	return certs, nil
}
