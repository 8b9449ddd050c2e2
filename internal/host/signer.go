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
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// VerifierFile is the file with the public half of this host's signing key.
func (h *Host) VerifierFile() string { return filepath.Join(h.Config.StateDir, "signing.pub") }

// SavedSigners returns the configured signers, the signers that this host has learned, and its own signer, except any
// that the kit has revoked. If no signer is configured, it returns none, and signatures are not checked. A host with a kit
// uses the kit's trusted signers. To judge a record, use TrustedSigners.
func (h *Host) SavedSigners() ([]string, error) {
	if len(h.Config.TrustedSigners) == 0 || h.Kit() != nil {
		return slices.Clone(h.Config.TrustedSigners), nil
	}
	if _, err := os.Stat(h.revokedFile()); errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		h.Noticef("warning: this user may not read %s, so only trusted_signers applies, even if a kit has revoked one of them", h.Config.StateDir)
		return slices.Clone(h.Config.TrustedSigners), nil
	}
	learned, err := h.LearnedSigners()
	if err != nil {
		return nil, err
	}
	own, ownErr := readSigners(h.VerifierFile())
	revoked, err := readSigners(h.revokedFile())
	if err := errors.Join(ownErr, err); err != nil {
		return nil, err
	}
	trusted := slices.DeleteFunc(slices.Concat(own, h.Config.TrustedSigners, learned), func(s string) bool { return slices.Contains(revoked, s) })
	if len(trusted) == 0 {
		return nil, errors.New("all trusted signers are revoked. Run `swarmdr setup --kit FILE`")
	}
	return trusted, nil
}

// IsOwnSigner reports whether a verifier is this host's. Unlike OwnSigner, it creates no key.
func (h *Host) IsOwnSigner(verifier string) bool {
	own, _ := readSigners(h.VerifierFile())
	return slices.Contains(own, verifier)
}

// IsSignerUnlisted reports whether the configuration has trusted signers, and lacks this host's own.
func (h *Host) IsSignerUnlisted() bool {
	own, _ := readSigners(h.VerifierFile()) // a host without one has signed nothing
	return len(own) > 0 && len(h.Config.TrustedSigners) > 0 && !slices.ContainsFunc(h.Config.TrustedSigners, h.IsOwnSigner)
}

// readSigners returns no signers for a missing file.
func readSigners(path string) ([]string, error) {
	text, err := textfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read signers: %w", err)
	}
	return strings.Fields(string(text)), nil
}

func (h *Host) revokedFile() string { return filepath.Join(h.Config.StateDir, "revoked-signers") }

// RevokedSigners returns all signers that were passed to Revoke.
func (h *Host) RevokedSigners() ([]string, error) { return readSigners(h.revokedFile()) }

// Revoke permanently excludes these signers from the trusted ones.
func (h *Host) Revoke(signers []string) error {
	before, err := readSigners(h.revokedFile())
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(before, signers))))
	if err != nil || slices.Equal(all, before) {
		return err
	}
	if _, err := h.StateDir(); err != nil {
		return err
	}
	return durable.WriteFile(h.revokedFile(), []byte(strings.Join(all, "\n")+"\n"), 0o644)
}

// ReplaceRevokedSigner removes this host's signing key if it is revoked, so that Signer creates
// another. It reports whether it removed the key.
func (h *Host) ReplaceRevokedSigner() (bool, error) {
	own, ownErr := readSigners(h.VerifierFile())
	revoked, err := readSigners(h.revokedFile())
	if err := errors.Join(ownErr, err); err != nil || len(own) == 0 || !slices.Contains(revoked, own[0]) {
		return false, err
	}
	if err := durable.Remove(filepath.Join(h.Config.StateDir, "signing.key")); err != nil {
		return false, err
	}
	_, err = h.Signer()
	return true, err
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
		return fmt.Errorf("get host name for signing key: %w", err)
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
