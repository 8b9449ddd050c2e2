package dockerd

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
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// The default paths of Docker's packages and of the snap (canonical/docker-snap, bin/dockerd-wrapper).
const (
	DefaultDataRoot   = "/var/lib/docker"
	SnapDataRoot      = "/var/snap/docker/common/var-lib-docker"
	defaultConfigFile = "/etc/docker/daemon.json"
	snapConfigFile    = "/var/snap/docker/current/config/daemon.json"
	defaultPIDFile    = "/run/docker.pid"
)

// Settings are what dockerd will use at its next start. They are zero for a dockerd whose files are
// unknown, such as one on another host.
type Settings struct {
	// Unit is zero if systemd does not run dockerd.
	Unit Unit
	// Argv is dockerd's command line. If it is nil, the other fields assume the defaults.
	// It may contain the password of a proxy.
	Argv []string
	// ConfigFile need not exist. ConfigErr is a *SyntaxError, or explains why it cannot be read.
	ConfigFile string
	ConfigErr  error
	// DataRoot contains the swarm directory. It is BaseRoot, or with UsernsRemap its
	// subdirectory UID.GID. After a ConfigErr, both ignore the file.
	DataRoot, BaseRoot string
	UsernsRemap        string
	DataRootFlag       bool // BaseRoot is on the command line
	// DataRootGuessed means that ConfigFile cannot be read and may name another data root.
	DataRootGuessed bool
	// Conflicts are the options with which a swarm node does not start.
	Conflicts []Conflict
}

// Snap reports whether Docker Engine was installed as a snap.
func (s Settings) Snap() bool { return s.Unit.Name == SnapUnit }

// SyntaxError is a configuration file that dockerd cannot parse.
type SyntaxError struct {
	File string
	Line int // from 1
	Err  error
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("%s, line %d: %v", e.File, e.Line, e.Err) }

// IsDefaultHost reports whether a docker host URL is the socket of this machine's dockerd.
func IsDefaultHost(host string) bool {
	return host == "" || host == engine.DefaultHost || host == "unix:///run/docker.sock"
}

// ReadSettings returns the settings of the dockerd at a docker host URL. It reads files and queries
// systemd. It never connects to the API socket, which could start dockerd.
func ReadSettings(ctx context.Context, host string) Settings {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if !IsDefaultHost(host) {
		return sandboxSettings(ctx, host)
	}
	unit, err := (&Systemd{}).Unit(ctx)
	if err != nil {
		slog.Debug("systemd does not report how it starts dockerd", "err", err)
	}
	s := Settings{Unit: unit, ConfigFile: defaultConfigFile, BaseRoot: DefaultDataRoot}
	running := commandLineIn(defaultPIDFile)
	switch {
	case unit.LoadState == "not-found" || err != nil || (running != nil && isDown(unit.ActiveState)):
		s.Unit = Unit{}
		s.Argv = running
	case isDockerd(unit.Argv) && !unit.Incomplete:
		s.Argv = unit.Argv
	default: // a wrapper, as in the snap
		s.Argv = commandLine(unit.MainPID)
	}
	if s.Snap() {
		s.ConfigFile = snapConfigFile
		s.BaseRoot = SnapDataRoot
	}
	return s.complete(ctx)
}

// sandboxSettings handles the dockerd of a lab or drill, whose files are beside its socket.
func sandboxSettings(ctx context.Context, host string) Settings {
	e := sandbox.Engine{Dir: filepath.Dir(strings.TrimPrefix(host, "unix://"))}
	if e.Host() != host || !e.Exists() {
		return Settings{}
	}
	s := Settings{Argv: commandLineIn(e.PIDFile())}
	if s.Argv == nil {
		s.Argv = append([]string{""}, e.DockerdArgs()...) // the program is unknown
	}
	return s.complete(ctx)
}

func isDockerd(argv []string) bool { return len(argv) > 0 && filepath.Base(argv[0]) == "dockerd" }

func commandLineIn(pidFile string) []string {
	data, _ := textfile.Read(pidFile)
	pid, _ := strconv.Atoi(string(bytes.TrimSpace(data)))
	return commandLine(pid)
}

// commandLine returns nil unless the process is a dockerd.
func commandLine(pid int) []string {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if argv := strings.Split(strings.TrimSuffix(string(data), "\x00"), "\x00"); isDockerd(argv) {
		return argv
	}
	return nil
}

var movesDataRoot = regexp.MustCompile(`data-root|graph|userns-remap`)

// complete applies the command line and the configuration file to the default paths in s.
func (s Settings) complete(ctx context.Context) Settings {
	s.ConfigFile = cmp.Or(lastOption(s.Argv, "--config-file"), s.ConfigFile)
	var file daemonJSON
	file, s.ConfigErr = readDaemonJSON(s.ConfigFile)
	flag := lastOption(s.Argv, "--data-root", "--graph", "-g")
	s.BaseRoot = cmp.Or(flag, file.DataRoot, file.Graph, s.BaseRoot)
	s.DataRootFlag = flag != ""
	if s.ConfigErr != nil && flag == "" {
		data, err := textfile.Read(s.ConfigFile)
		s.DataRootGuessed = err != nil || movesDataRoot.Match(textfile.Normalize(data))
	}
	s.UsernsRemap = cmp.Or(lastOption(s.Argv, "--userns-remap"), file.UsernsRemap)
	s.DataRoot = remappedRoot(s.BaseRoot, s.UsernsRemap, "/etc")
	s.Conflicts = findConflicts(ctx, s.Argv, file)
	return s
}

// lastOption returns the last value of an option with these names, or "".
func lastOption(argv []string, names ...string) string {
	values := optionValues(argv, names...)
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

func optionValues(argv []string, names ...string) (values []string) {
	for i, arg := range argv {
		name, v, joined := strings.Cut(arg, "=")
		if !slices.Contains(names, name) {
			continue
		}
		if !joined && i+1 < len(argv) {
			v = argv[i+1]
		}
		values = append(values, v)
	}
	return values
}

type daemonJSON struct {
	DataRoot    string `json:"data-root"`
	Graph       string `json:"graph"` // the name of data-root before 17.05
	UsernsRemap string `json:"userns-remap"`
	LiveRestore bool   `json:"live-restore"`

	FirewallBackend string          `json:"firewall-backend"`
	IPTables        *bool           `json:"iptables"`
	Features        map[string]bool `json:"features"`
}

func readDaemonJSON(path string) (file daemonJSON, err error) {
	data, err := textfile.Read(path)
	data = textfile.Normalize(data) // newer Docker Engine versions accept a byte-order mark and UTF-16
	if isMissing(path, err) || (err == nil && len(bytes.TrimSpace(data)) == 0) {
		return file, nil
	}
	if err != nil {
		return file, fmt.Errorf("read the configuration of dockerd: %w", err)
	}
	if err = json.Unmarshal(data, &file); err == nil {
		return file, nil
	}
	var offset int64
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = e.Offset
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		offset, err = e.Offset, fmt.Errorf("%s must not be a JSON %s", cmp.Or(e.Field, "the file"), e.Value)
	}
	return daemonJSON{}, &SyntaxError{File: path, Line: 1 + bytes.Count(data[:max(offset-1, 0)], []byte("\n")), Err: err}
}

// HiddenDirs are the directories that the sandbox of swarmdr's units hides.
var HiddenDirs = []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp"}

// isMissing reports whether err proves that path does not exist. The sandbox of a unit
// (ProtectHome=, PrivateTmp=) may hide what dockerd can see.
func isMissing(path string, err error) bool {
	hidden := slices.ContainsFunc(HiddenDirs, func(dir string) bool {
		return strings.HasPrefix(path, dir+"/")
	})
	return errors.Is(err, fs.ErrNotExist) && !(hidden && os.Getenv("INVOCATION_ID") != "")
}

// remappedRoot appends the first subordinate IDs of the user and group in remap (moby,
// setupDaemonRoot). Before its first start with remap, dockerd may not have allocated them.
func remappedRoot(root, remap, etc string) string {
	if remap == "" {
		return root
	}
	if remap == "default" {
		remap = "dockremap"
	}
	name, _, _ := strings.Cut(remap, ":")
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	first := func(file string) string {
		data, _ := textfile.Read(filepath.Join(etc, file))
		for _, line := range textfile.Lines(data) {
			if fields := strings.Split(line, ":"); len(fields) == 3 && fields[0] == name {
				return fields[1]
			}
		}
		return ""
	}
	if uid, gid := first("subuid"), first("subgid"); uid != "" && gid != "" {
		return filepath.Join(root, uid+"."+gid)
	}
	if used, _ := filepath.Glob(filepath.Join(root, "[0-9]*.[0-9]*")); len(used) == 1 {
		return used[0]
	}
	return filepath.Join(root, "UID.GID")
}
