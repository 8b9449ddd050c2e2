package packaging

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

const command = "./cmd/swarmdr"

// build omits version control data, so that stray files do not change the result.
func (r *Release) build(ctx context.Context, arch, program string) error {
	if r.Program != "" {
		_, err := r.run(ctx, "", nil, "install", "-D", r.Program, program)
		return err
	}
	ldflags := "-s -w -X github.com/swarmdr/swarmdr/internal/cli.version=" + r.Version
	_, err := r.run(ctx, r.Source, []string{"GOARCH=" + arch},
		"go", "build", "-trimpath", "-tags", "grpcnotrace", "-buildvcs=false", "-ldflags", ldflags, "-o", program, command)
	return err
}

func (r *Release) pack(ctx context.Context, stage, arch, format string) error {
	env := []string{
		"ARCH=" + arch, "STAGE=" + stage, "VERSION=" + r.packageVersion,
		"SOURCE_DATE_EPOCH=" + strconv.FormatInt(r.Date.Unix(), 10),
	}
	_, err := r.run(ctx, filepath.Join(r.Source, "internal/dev/packaging"), env,
		r.NFPM, "package", "--config", "nfpm.yaml", "--packager", format, "--target", r.Out)
	return err
}

// run returns a program's output. It ignores the caller's build variables.
func (r *Release) run(ctx context.Context, dir string, env []string, name string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOFLAGS=", "GOOS=linux", "GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT=", "GOFIPS140=off", "CGO_ENABLED=0", "TZ=UTC")
	cmd.Env = append(cmd.Env, env...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("run %s %s: %v: %s", filepath.Base(name), args[0], err, bytes.TrimSpace(append(stderr.Bytes(), out...)))
	}
	return out, nil
}
