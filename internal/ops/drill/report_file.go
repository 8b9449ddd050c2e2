package drill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// IsReportFile reports whether the name ends in .json, .xml (JUnit) or .txt.
func IsReportFile(name string) bool {
	return slices.Contains([]string{".json", ".xml", ".txt"}, filepath.Ext(name))
}

// Encode returns the report in the format of a file with this suffix.
func (r *Report) Encode(suffix string) ([]byte, error) {
	switch suffix {
	case ".json":
		return r.JSON()
	case ".xml":
		return r.JUnit()
	}
	return r.Text(), nil
}

// keep writes the report to the state directory and to the files.
func keep(h *host.Host, r *Report, files []string) error {
	key, err := h.Signer()
	failed := errors.Join(err, SaveLast(h.Config.StateDir, r, key))
	if err != nil {
		return failed
	}
	for _, file := range files {
		failed = errors.Join(failed, writeReport(file, r, key))
	}
	return failed
}

// writeReport writes the signature last, so a failure never leaves a new signature
// beside an old report.
func writeReport(file string, r *Report, key string) error {
	text, err := r.Encode(filepath.Ext(file))
	if err != nil {
		return err
	}
	signature, err := Sign(text, key)
	if err != nil {
		return err
	}
	// The report contains no secrets, so it is world-readable.
	if err := durable.WriteFile(file, text, 0o644); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	if err := durable.WriteFile(file+".sig", signature, 0o644); err != nil {
		return fmt.Errorf("write signature of the report: %w", err)
	}
	return nil
}

// OpenFile reads a report and checks its signature. It trusts the verifiers in signerFiles or,
// without any, this host and the trusted signers of its configuration.
func OpenFile(ctx context.Context, h *host.Host, file string, signerFiles []string) (*Opened, error) {
	trusted, err := readSigners(ctx, h, signerFiles)
	if err != nil {
		return nil, err
	}
	text, signature, err := readReport(file)
	if err != nil {
		return nil, err
	}
	opened, err := Open(filepath.Ext(file), text, signature, trusted)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return opened, nil
}

// readSigners returns at least one signer, or an error.
func readSigners(ctx context.Context, h *host.Host, named []string) ([]string, error) {
	files := named
	trusted := []string{}
	if len(files) == 0 {
		configured, err := h.TrustedSigners(ctx)
		if err != nil {
			return nil, err
		}
		files = []string{h.VerifierFile()}
		trusted = configured
	}
	for _, file := range files {
		key, err := textfile.Read(file)
		if errors.Is(err, fs.ErrNotExist) && len(named) == 0 {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read verifier: %w", err)
		}
		trusted = append(trusted, string(bytes.TrimSpace(textfile.Normalize(key))))
	}
	if len(trusted) == 0 {
		return nil, host.Usagef("no signer is trusted: use --signer FILE, or set trusted_signers in the configuration")
	}
	return trusted, nil
}

func readReport(file string) (text, signature []byte, err error) {
	if text, err = textfile.ReadUpTo(file, maxReportBytes); err != nil {
		return nil, nil, fmt.Errorf("read report: %w", err)
	}
	signature, err = textfile.Read(file + ".sig")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("%w: there is no %s", ErrUnsigned, file+".sig")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read signature of the report: %w", err)
	}
	return text, signature, nil
}

// maxReportBytes limits the size of a report to read, in bytes.
const maxReportBytes = 64 << 20
