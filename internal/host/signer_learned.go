package host

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// learnedDir has a file for each signer of another manager: HOST+HASH.pub.
func (h *Host) learnedDir() string { return filepath.Join(h.Config.StateDir, "signers") }

// OwnSigner returns the public half of this host's signing key, which it creates if
// there is none.
func (h *Host) OwnSigner() (string, error) {
	private, err := h.Signer()
	if err != nil {
		return "", err
	}
	return snapshot.VerifierOf(private)
}

// LearnSigner saves the signer of another manager if trust_managers is set, and reports whether it is
// new. It never replaces a saved signer.
func (h *Host) LearnSigner(signer string) (isNew bool, err error) {
	if !h.Config.TrustManagers {
		return false, nil
	}
	if err := snapshot.CheckVerifiers([]string{signer}); err != nil {
		return false, err
	}
	if err := durable.MkdirAll(h.learnedDir()); err != nil {
		return false, err
	}
	host, rest, _ := strings.Cut(strings.TrimPrefix(signer, "swarmdr/"), "+")
	hash, _, _ := strings.Cut(rest, "+")
	err = durable.CreateFile(filepath.Join(h.learnedDir(), url.PathEscape(host+"+"+hash)+".pub"), 0o644, func(w io.Writer) error {
		_, err := io.WriteString(w, signer+"\n")
		return err
	})
	if errors.Is(err, fs.ErrExist) {
		return false, nil
	}
	return err == nil, err
}

// LearnedSigners returns the signers that LearnSigner has saved, including revoked ones. It returns
// none unless trust_managers is set.
func (h *Host) LearnedSigners() (signers []string, err error) {
	files, err := os.ReadDir(h.learnedDir())
	if !h.Config.TrustManagers || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the signers of other managers: %w", err)
	}
	for _, f := range files {
		if filepath.Ext(f.Name()) != ".pub" {
			continue
		}
		data, err := textfile.Read(filepath.Join(h.learnedDir(), f.Name()))
		if err != nil {
			return nil, fmt.Errorf("read the signer of another manager: %w", err)
		}
		signers = append(signers, string(bytes.TrimSpace(data)))
	}
	return signers, nil
}
