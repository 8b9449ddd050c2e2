// Package packaging builds a release: packages, archives, bills of materials and checksums.
// The same commit and Go release always give the same bytes.
package packaging

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Release describes a version of swarmdr to build.
type Release struct {
	Source  string // the checkout
	Out     string // an empty or nonexistent directory
	Version string // the output of git describe
	Date    time.Time
	Arches  []string // as Go names them
	NFPM    string   // the program that writes deb and rpm
	// Program, if set, is packaged instead of a new build, for one architecture.
	Program string
	// Share contains the man pages and completions, by their paths below /usr/share.
	Share map[string]string

	packageVersion string
	licenses       []byte
}

// Make writes Out:
//
//	linux/ARCH/swarmdr                      the program
//	swarmdr_VERSION_linux_ARCH.tar.gz
//	swarmdr_VERSION_ARCH.deb
//	swarmdr-VERSION-1.ARCH.rpm
//	swarmdr_VERSION_linux_ARCH.cdx.json     its modules, as CycloneDX
//	licenses.txt                            the licences of all modules
//	SHA256SUMS                              the checksums of these files
func (r *Release) Make(ctx context.Context) error {
	version, err := PackageVersion(r.Version, r.Date)
	if err != nil {
		return err
	}
	r.packageVersion = version
	if err := emptyDir(r.Out); err != nil {
		return err
	}
	if r.licenses, err = r.collectLicenses(ctx); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(r.Out, "licenses.txt"), r.licenses, 0o644); err != nil {
		return fmt.Errorf("write licenses: %w", err)
	}
	for _, arch := range r.Arches {
		if err := r.makeArch(ctx, arch); err != nil {
			return fmt.Errorf("%s: %w", arch, err)
		}
	}
	return writeSums(r.Out)
}

func (r *Release) makeArch(ctx context.Context, arch string) (err error) {
	program := filepath.Join(r.Out, "linux", arch, "swarmdr")
	if err := r.build(ctx, arch, program); err != nil {
		return err
	}
	stage, err := os.MkdirTemp("", "swarmdr-stage-")
	if err != nil {
		return fmt.Errorf("create stage: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(stage)) }()
	if err := r.stage(stage, program); err != nil {
		return err
	}
	name := fmt.Sprintf("swarmdr_%s_linux_%s", r.packageVersion, arch)
	if err := writeTar(filepath.Join(r.Out, name+".tar.gz"), name, stage, r.Date); err != nil {
		return err
	}
	for _, format := range []string{"deb", "rpm"} {
		if err := r.pack(ctx, stage, arch, format); err != nil {
			return err
		}
	}
	return writeBOM(filepath.Join(r.Out, name+".cdx.json"), program, r.packageVersion, r.Date)
}

func emptyDir(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("create output directory: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("read output directory: %w", err)
	}
	if len(entries) > 0 {
		return fmt.Errorf("output directory %s is not empty", dir)
	}
	return nil
}
