package host

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// VerifierFile is the file with the public half of this host's signing key.
func (h *Host) VerifierFile() string { return filepath.Join(h.Config.StateDir, "signing.pub") }

// TrustedSigners returns the signers of the configuration, those that the agent has
// learned, and this host. It returns none if the configuration has none: then no signature
// is checked.
func (h *Host) TrustedSigners() ([]string, error) {
	if len(h.Config.TrustedSigners) == 0 {
		return nil, nil
	}
	learned, err := h.learnedSigners()
	if err != nil {
		return nil, err
	}
	others := slices.Concat(h.Config.TrustedSigners, learned)
	own, err := textfile.Read(h.VerifierFile())
	if errors.Is(err, fs.ErrNotExist) {
		return others, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read own verifier: %w", err)
	}
	return append([]string{string(bytes.TrimSpace(own))}, others...), nil
}

// Signer returns this host's signing key. The first call creates it: several processes
// may try, and all return the same key. The verifier beside it is written again if it
// belongs to another key.
func (h *Host) Signer() (string, error) {
	path := filepath.Join(h.Config.StateDir, "signing.key")
	key, err := textfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		if err := h.newSigner(path); err != nil {
			return "", err
		}
		key, err = textfile.Read(path)
	}
	if err != nil {
		return "", fmt.Errorf("read signing key: %w", err)
	}
	private := string(bytes.TrimSpace(key))
	return private, h.keepVerifier(path, private)
}

func (h *Host) newSigner(path string) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("name signing key: %w", err)
	}
	private, _, err := snapshot.GenerateSigner("swarmdr/" + host)
	if err != nil {
		return err
	}
	if _, err := h.StateDir(); err != nil {
		return err
	}
	err = durable.CreateFile(path, 0o600, func(w io.Writer) error {
		_, err := io.WriteString(w, private+"\n")
		return err
	})
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

func (h *Host) keepVerifier(path, private string) error {
	verifier, err := snapshot.VerifierOf(private)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	want := []byte(verifier + "\n")
	got, err := textfile.Read(h.VerifierFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read own verifier: %w", err)
	}
	if bytes.Equal(bytes.TrimSpace(got), bytes.TrimSpace(want)) {
		return nil
	}
	return durable.WriteFile(h.VerifierFile(), want, 0o644)
}
