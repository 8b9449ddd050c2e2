package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/schedules"
)

const (
	unitName   = "swarmdr.service"
	unitDir    = "/etc/systemd/system"
	dropInPath = unitDir + "/" + unitName + ".d/setup.conf"
	dropInHead = "# Written by `swarmdr setup`. Put your own lines into another file.\n[Service]\n"
)

var (
	// ErrNoSystemd means that the agent cannot be installed as a service.
	ErrNoSystemd = errors.New("this host does not run systemd")
	// ErrNotInstalled means that the agent's unit would not find the program.
	ErrNotInstalled = errors.New("swarmdr is not in systemd's search path")
	// ErrAgent means that a systemctl command failed.
	ErrAgent = errors.New("the agent failed to start")
)

// searchPath is where systemd and the cron file look for programs.
var searchPath = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"}

// systemd installs and starts the agent's unit.
type systemd struct {
	root      string // root of the file system
	systemctl func(ctx context.Context, args ...string) (output string, err error)
}

// CanRunAgent reports whether systemd could run the agent on this host.
func CanRunAgent() bool { return systemd{root: "/"}.check() == nil }

// check returns an error if systemd could not run the agent on this host.
func (s systemd) check() error {
	if !s.existsIn("system", "/run/systemd") {
		return ErrNoSystemd
	}
	if !s.existsIn("swarmdr", searchPath...) {
		return ErrNotInstalled
	}
	return nil
}

func (s systemd) existsIn(name string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := os.Stat(filepath.Join(s.root, dir, name))
		return err == nil
	})
}

// addUnits adds the agent's unit if no package has installed it, and a drop-in if the sandbox must be
// relaxed for this configuration. It refuses paths that the sandbox hides.
func (s systemd) addUnits(p *Plan, configPath string) error {
	if err := s.checkVisible(p.Config, configPath); err != nil {
		return err
	}
	if !s.existsIn(unitName, unitDir, "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system") {
		p.Files = append(p.Files, File{Path: filepath.Join(s.root, unitDir, unitName), Kind: Unit, data: []byte(schedules.AgentUnit)})
	}
	if lines := dropIn(p.Config, configPath, mounts.Read()); lines != "" || s.existsIn(dropInPath, "/") {
		p.Files = append(p.Files, File{Path: filepath.Join(s.root, dropInPath), Kind: Unit, data: []byte(dropInHead + lines)})
	}
	return nil
}

// checkVisible follows ProtectHome= and PrivateTmp= of the unit.
func (s systemd) checkVisible(cfg config.Config, configPath string) error {
	paths := append(writableDirs(cfg), configPath, cfg.UnlockKeyFile, cfg.Notify.URLsFile)
	for _, store := range cfg.Stores {
		paths = append(paths, store.CredentialsFile, store.CAFile)
	}
	for _, path := range paths {
		for _, hidden := range []string{"/root", "/home", "/tmp", "/var/tmp"} {
			if isBelow(path, filepath.Join(s.root, hidden)) {
				return fmt.Errorf("%s: the agent's sandbox hides %s. Choose another path", path, hidden)
			}
		}
	}
	return nil
}

func isBelow(path, dir string) bool { return strings.HasPrefix(filepath.Clean(path)+"/", dir+"/") }

// writableDirs returns where the agent writes, besides its unit's state directory.
func writableDirs(cfg config.Config) []string {
	dirs := []string{cfg.StateDir, cfg.Spool.Dir}
	for _, s := range cfg.Stores {
		dirs = append(dirs, storeDir(s))
	}
	if cfg.FollowUnlockKey && filepath.IsAbs(cfg.UnlockKeyFile) {
		dirs = append(dirs, filepath.Dir(cfg.UnlockKeyFile))
	}
	if cfg.Metrics.Textfile != "" {
		dirs = append(dirs, filepath.Dir(cfg.Metrics.Textfile))
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" || isBelow(dir, "/var/lib/swarmdr") })
}

// NeedsOtherSandbox reports whether an agent that was set up for one configuration may be unable to write where another one says.
func NeedsOtherSandbox(before, after config.Config) bool {
	return slices.ContainsFunc(writableDirs(after), func(dir string) bool { return !slices.Contains(writableDirs(before), dir) })
}

func dropIn(cfg config.Config, configPath string, table mounts.Table) string {
	var b strings.Builder
	line := func(key, value string) {
		fmt.Fprintf(&b, "%s=%s\n", key, quoteForUnit(value))
	}
	if configPath != config.DefaultPath {
		line("Environment", "SWARMDR_CONFIG="+configPath)
	}
	if config.IsInMemory(cfg.UnlockKeyFile) { // the sandbox grants access only to existing directories
		fmt.Fprintf(&b, "ExecStartPre=+mkdir -p -m 0700 %s\n", config.MemoryDir)
	}
	b.WriteString(writableLines(cfg, table))
	if slices.ContainsFunc(writableDirs(cfg), belongsToOtherUser) {
		b.WriteString("# One of them belongs to another user.\nCapabilityBoundingSet=CAP_DAC_OVERRIDE\n")
	}
	return b.String()
}

func belongsToOtherUser(dir string) bool {
	var st unix.Stat_t
	return unix.Stat(dir, &st) == nil && st.Uid != 0
}

// startAgent enables the agent and returns when it is ready. A running agent is restarted if it is
// outdated, or its unit has changed. It reports whether there was anything to do.
func (s systemd) startAgent(ctx context.Context, cfg config.Config, outdated bool) (changed bool, err error) {
	state, err := s.systemctl(ctx, "show", "--property=ActiveState,UnitFileState,NeedDaemonReload", unitName)
	if err != nil {
		return false, err
	}
	wanted := []string{"ActiveState=active", "NeedDaemonReload=no", "UnitFileState=enabled"}
	if !outdated && slices.Equal(slices.Sorted(strings.FieldsSeq(state)), wanted) {
		return false, nil
	}
	for _, dir := range writableDirs(cfg) { // the sandbox grants access only to existing directories
		if err := makePublicDir(dir); err != nil {
			return false, err
		}
	}
	for _, args := range [][]string{{"enable", "--no-reload", unitName}, {"daemon-reload"}, {"restart", unitName}} {
		if _, err := s.systemctl(ctx, args...); err != nil {
			return true, err
		}
	}
	return true, nil
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if err != nil {
		return "", fmt.Errorf("%w: systemctl %s: %v: %s", ErrAgent, args[0], err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}
