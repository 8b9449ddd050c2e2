package rpc

import (
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

var errKeyMismatch = errors.New("certificate and key of the node do not match")

// stampOf returns a value that changes when any of the files is modified or replaced.
func stampOf(files fs.FS) string {
	var b strings.Builder
	for _, name := range []string{nodecert.CertFile, nodecert.KeyFile, nodecert.RootFile} {
		info, err := fs.Stat(files, name)
		if err != nil {
			fmt.Fprintf(&b, "none ")
			continue
		}
		var inode uint64
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			inode = st.Ino
		}
		fmt.Fprintf(&b, "%d %d %d ", inode, info.Size(), info.ModTime().UnixNano())
	}
	return b.String()
}

// readCertificates reads everything except the key.
func readCertificates(files fs.FS, orWorker bool) (*credentials, error) {
	chain, err := readPEM(files, nodecert.CertFile)
	if err != nil {
		return nil, err
	}
	roots, err := readPEM(files, nodecert.RootFile)
	if err != nil {
		return nil, err
	}
	c := &credentials{leaf: chain[0], roots: roots}
	for _, cert := range chain {
		c.chain = append(c.chain, cert.Raw)
	}
	if c.nodeID, c.clusterID, err = nodeOf(c.leaf, orWorker); err != nil {
		return nil, fmt.Errorf("read %s: %w", nodecert.CertFile, err)
	}
	return c, nil
}

func readPEM(files fs.FS, name string) ([]*x509.Certificate, error) {
	file, err := textfile.ReadFS(files, name)
	if err != nil {
		return nil, err
	}
	certs, err := nodecert.Parse(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %v", name, err)
	}
	return certs, nil
}

// readSigner decrypts the node key. It requests the unlock key only if the node key is locked.
func (o *IdentityOptions) readSigner(files fs.FS, leaf *x509.Certificate) (func() crypto.Signer, error) {
	file, err := textfile.ReadFS(files, nodecert.KeyFile)
	if err != nil {
		return nil, err
	}
	info, err := unlock.InspectNodeKey(file)
	if err != nil {
		return nil, err
	}
	var key unlock.Key
	if info.Locked && o.Key != nil {
		if key, err = o.Key(); err != nil {
			return nil, err
		}
	}
	opened, err := unlock.OpenNodeKey(file, key)
	if err != nil {
		return nil, err
	}
	signer := opened.Signer()
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(leaf.PublicKey) {
		return nil, errKeyMismatch
	}
	return func() crypto.Signer { return signer }, nil
}
