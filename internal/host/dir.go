package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// ErrNoDir is returned by SwarmDir if dockerd does not report the directory and it is not found on
// disk.
var ErrNoDir = errors.New("find the swarm directory")

// SwarmDir finds this manager's swarm directory: the configured one, the one that dockerd
// reports, or the one on disk if dockerd does not answer.
func (h *Host) SwarmDir(ctx context.Context) (string, error) {
	return dirInTime(ctx, h.ReportedDir, h.FallbackDir)
}

// responseTimeout is how long to wait for dockerd before the disk is searched.
const responseTimeout = 5 * time.Second

// dirInTime waits up to responseTimeout for dockerd, then searches the disk. If that also fails, it
// waits for dockerd until ctx is done.
func dirInTime(ctx context.Context, ask func(context.Context) (string, error), onDisk func(error) (string, error)) (string, error) {
	soon, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	dir, cause := ask(soon)
	if cause == nil {
		return dir, nil
	}
	dir, err := onDisk(cause)
	if err == nil || soon.Err() == nil {
		return dir, err
	}
	if dir, cause = ask(ctx); cause != nil {
		return "", fmt.Errorf("%w: %w", ErrNoDir, cause)
	}
	return dir, nil
}

// FallbackDir is DirOnDisk with a warning.
func (h *Host) FallbackDir(cause error) (string, error) {
	dir, err := h.DirOnDisk(cause)
	if err == nil {
		slog.Warn("dockerd does not report its swarm directory, so the one found on disk is used", "dir", dir, "err", cause)
	}
	return dir, err
}

// ReportedDir returns the configured swarm directory, or the one that dockerd reports.
func (h *Host) ReportedDir(ctx context.Context) (string, error) {
	if h.Config.SwarmDir != "" {
		return h.Config.SwarmDir, nil
	}
	client, err := h.Engine()
	if err != nil {
		return "", err
	}
	st, err := client.Status(ctx)
	if err != nil {
		return "", err
	}
	return filepath.Join(st.DataRoot, "swarm"), nil
}

// DirOnDisk returns the swarm directory of a dockerd that did not answer; cause is the error of that
// request. It returns ErrNoDir if dockerd's files are unknown, as on another host, or if no node has
// left files there.
func (h *Host) DirOnDisk(cause error) (string, error) {
	return dirOnDisk(h.EngineSettings(context.Background()), cause)
}

func dirOnDisk(s dockerd.Settings, cause error) (string, error) {
	if s.DataRootGuessed {
		return "", fmt.Errorf("%w: %w; %w", ErrNoDir, cause, s.ConfigErr)
	}
	dir := filepath.Join(s.DataRoot, "swarm")
	for _, name := range []string{nodecert.CertFile, "raft"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil && s.DataRoot != "" {
			return dir, nil
		}
	}
	return "", fmt.Errorf("%w: %w", ErrNoDir, cause)
}

func (h *Host) lastDirFile() string { return filepath.Join(h.Config.StateDir, "swarm-dir") }

// LastSwarmDir returns the directory that RememberSwarmDir has recorded, or "".
func (h *Host) LastSwarmDir() string {
	data, _ := textfile.Read(h.lastDirFile())
	return strings.TrimSuffix(string(data), "\n")
}

// RememberSwarmDir records dir, so that the manager is found after dockerd's data root has
// changed. It ignores a directory without a manager, such as the one in the new data root.
func (h *Host) RememberSwarmDir(dir string) error {
	log, _ := os.ReadDir(filepath.Join(dir, "raft")) // a demotion leaves it empty
	if len(log) == 0 || dir == h.LastSwarmDir() {
		return nil
	}
	if _, err := h.StateDir(); err != nil {
		return err
	}
	return durable.WriteFile(h.lastDirFile(), []byte(dir+"\n"), 0o600)
}

// LostSwarmDir returns LastSwarmDir if that directory no longer contains a node, or "".
func (h *Host) LostSwarmDir() string {
	dir := h.LastSwarmDir()
	if _, err := os.Stat(filepath.Join(dir, nodecert.CertFile)); errors.Is(err, fs.ErrNotExist) {
		return dir
	}
	return ""
}

// ForgetSwarmDir records that this host is no longer expected to be a manager.
func (h *Host) ForgetSwarmDir() error {
	if err := os.Remove(h.lastDirFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// DefaultSwarmDir is the swarm directory below the default data root.
const DefaultSwarmDir = dockerd.DefaultDataRoot + "/swarm"

// EngineSettings returns what this host's dockerd will use at its next start. dockerd need not
// run, and is not started.
func (h *Host) EngineSettings(ctx context.Context) dockerd.Settings {
	return dockerd.ReadSettings(ctx, h.DockerHost())
}
