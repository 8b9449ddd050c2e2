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

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// ErrNoDir is returned by SwarmDir if neither the daemon nor the disk has the answer.
var ErrNoDir = errors.New("find the swarm directory")

// SwarmDir finds this manager's swarm directory: the configured one, that of the daemon
// at host, or the one on disk if the daemon does not answer.
func SwarmDir(ctx context.Context, cfg config.Config, host string) (string, error) {
	return dirInTime(ctx,
		func(ctx context.Context) (string, error) { return ReportedDir(ctx, cfg, host) },
		func(silence error) (string, error) { return FallbackDir(host, silence) })
}

// hangLimit is how long to wait for the daemon before the disk is searched.
const hangLimit = 5 * time.Second

// dirInTime asks the daemon for hangLimit, then searches the disk. Only if that fails too
// does it wait for the daemon as long as ctx allows.
func dirInTime(ctx context.Context, ask func(context.Context) (string, error), onDisk func(error) (string, error)) (string, error) {
	soon, cancel := context.WithTimeout(ctx, hangLimit)
	defer cancel()
	dir, silence := ask(soon)
	if silence != nil && soon.Err() != nil && strings.Contains(strings.Join(commandLine(), " "), "$") {
		dir, silence = ask(ctx) // a variable of its unit may name another data root
	}
	if silence == nil {
		return dir, nil
	}
	dir, err := onDisk(silence)
	if err == nil || soon.Err() == nil {
		return dir, err
	}
	if dir, silence = ask(ctx); silence != nil {
		return "", fmt.Errorf("%w: %w", ErrNoDir, silence)
	}
	return dir, nil
}

// FallbackDir is DirOnDisk with a warning.
func FallbackDir(host string, silence error) (string, error) {
	dir, err := DirOnDisk(host, silence)
	if err == nil {
		slog.Warn("the engine does not report its swarm directory: using the one on disk", "dir", dir, "err", silence)
	}
	return dir, err
}

// ReportedDir returns the configured swarm directory, or that of the daemon at host.
func ReportedDir(ctx context.Context, cfg config.Config, host string) (string, error) {
	if cfg.SwarmDir != "" {
		return cfg.SwarmDir, nil
	}
	client, err := engine.Connect(host, engine.Options{})
	if err != nil {
		return "", err
	}
	defer client.Close()
	st, err := client.Status(ctx)
	if err != nil {
		return "", err
	}
	return filepath.Join(st.DataRoot, "swarm"), nil
}

// DirOnDisk returns the swarm directory of an engine that did not answer; silence is the
// error of that. It returns ErrNoDir unless host is the usual socket: any other may lead
// to another host, to a lab, or to a second engine.
func DirOnDisk(host string, silence error) (string, error) {
	if host != "" && host != engine.DefaultHost && host != "unix:///run/docker.sock" {
		return "", fmt.Errorf("%w: %w", ErrNoDir, silence)
	}
	files := engineFiles{config: "/etc/docker/daemon.json", root: usualRoot}
	if argv := commandLine(); argv != nil {
		files.config = cmp.Or(lastOption(argv, "--config-file"), files.config)
		files.told = lastOption(argv, "--data-root", "--graph", "-g")
	}
	dir, err := files.swarmDir()
	if err != nil {
		return "", fmt.Errorf("%w: %w; %w", ErrNoDir, silence, err)
	}
	if dir == "" {
		return "", fmt.Errorf("%w: %w", ErrNoDir, silence)
	}
	return dir, nil
}

// usualRoot is where an engine keeps its data by default.
const usualRoot = "/var/lib/docker"

// UsualSwarmDir is the swarm directory of an engine with the default data root.
const UsualSwarmDir = usualRoot + "/swarm"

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
	config string // its configuration file
	told   string // the data root on its command line, if there is one
	root   string // the default data root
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
	if f.told != "" { // the engine refuses a second one in its configuration
		return f.told, nil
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
