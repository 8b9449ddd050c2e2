package host

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// ErrNoDir is returned by SwarmDir if neither the daemon nor the disk has the answer.
var ErrNoDir = errors.New("find the swarm directory")

// SwarmDir finds this manager's swarm directory: the configured one, the one that dockerd
// reports, or the one on disk if dockerd does not answer.
func (h *Host) SwarmDir(ctx context.Context) (string, error) {
	return dirInTime(ctx, h.ReportedDir, h.FallbackDir)
}

// answerTimeout is how long to wait for the daemon before the disk is searched.
const answerTimeout = 5 * time.Second

// dirInTime asks the daemon for answerTimeout, then searches the disk. Only if that fails too
// does it wait for the daemon as long as ctx allows.
func dirInTime(ctx context.Context, ask func(context.Context) (string, error), onDisk func(error) (string, error)) (string, error) {
	soon, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	dir, cause := ask(soon)
	if cause != nil && soon.Err() != nil && strings.Contains(strings.Join(commandLine(), " "), "$") {
		dir, cause = ask(ctx) // a variable of its unit may name another data root
	}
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
		slog.Warn("the engine does not report its swarm directory: using the one on disk", "dir", dir, "err", cause)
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

// DirOnDisk returns the swarm directory of an engine that did not answer; cause is the
// error of that request. It returns ErrNoDir unless dockerd has the default socket: any other may lead
// to another host, to a lab, or to a second engine.
func (h *Host) DirOnDisk(cause error) (string, error) {
	if host := h.DockerHost(); host != "" && host != engine.DefaultHost && host != "unix:///run/docker.sock" {
		return "", fmt.Errorf("%w: %w", ErrNoDir, cause)
	}
	files := engineFiles{config: "/etc/docker/daemon.json", root: defaultRoot}
	if argv := commandLine(); argv != nil {
		files.config = cmp.Or(lastOption(argv, "--config-file"), files.config)
		files.fromFlag = lastOption(argv, "--data-root", "--graph", "-g")
	}
	dir, err := files.swarmDir()
	if err != nil {
		return "", fmt.Errorf("%w: %w; %w", ErrNoDir, cause, err)
	}
	if dir == "" {
		return "", fmt.Errorf("%w: %w", ErrNoDir, cause)
	}
	return dir, nil
}

// defaultRoot is where an engine keeps its data by default.
const defaultRoot = "/var/lib/docker"

// DefaultSwarmDir is the swarm directory of an engine with the default data root.
const DefaultSwarmDir = defaultRoot + "/swarm"

// commandLine returns how systemd starts the engine, or nil if systemd does not.
func commandLine() []string {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	argv, err := (&dockerd.Systemd{}).CommandLine(ctx)
	if err != nil {
		slog.Debug("systemd does not report how it starts the engine", "err", err)
	}
	return argv
}

// lastOption returns the last value of an option with these names, or "".
func lastOption(argv []string, names ...string) (value string) {
	for i, arg := range argv {
		name, v, joined := strings.Cut(arg, "=")
		if !slices.Contains(names, name) {
			continue
		}
		if !joined && i+1 < len(argv) {
			v = argv[i+1]
		}
		value = v
	}
	return value
}

// engineFiles say where an engine keeps its data.
type engineFiles struct {
	config   string // its configuration file
	fromFlag string // the data root on its command line, if there is one
	root     string // the default data root
}

// swarmDir returns "" if no node left files there.
func (f engineFiles) swarmDir() (string, error) {
	root, err := f.dataRoot()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "swarm")
	for _, name := range []string{nodecert.CertFile, "raft"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return dir, nil
		}
	}
	return "", nil
}

func (f engineFiles) dataRoot() (string, error) {
	if f.fromFlag != "" { // the engine refuses a second one in its configuration
		return f.fromFlag, nil
	}
	data, err := textfile.Read(f.config)
	data = textfile.Normalize(data) // newer engines take a byte-order mark and UTF-16
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(bytes.TrimSpace(data)) == 0 {
		return f.root, nil
	}
	if err != nil {
		return "", fmt.Errorf("read the engine's configuration: %w", err)
	}
	named := struct {
		DataRoot string `json:"data-root"`
		Graph    string // its name before 17.05
	}{}
	if err := json.Unmarshal(data, &named); err != nil {
		return "", fmt.Errorf("read %s: %v", f.config, err)
	}
	return cmp.Or(named.DataRoot, named.Graph, f.root), nil
}
