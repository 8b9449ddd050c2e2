package dockerd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// The units of Docker's packages and of the snap.
const (
	DefaultUnit = "docker.service"
	SnapUnit    = "snap.docker.dockerd.service"
)

// Unit is the systemd service that runs dockerd.
type Unit struct {
	Name string
	// LoadState is loaded, masked, not-found, bad-setting or error. ActiveState is active,
	// activating, deactivating, inactive or failed.
	LoadState, ActiveState string
	// Argv is ExecStart= with its variables expanded. Incomplete means that a file with
	// variables could not be read.
	Argv         []string
	Incomplete   bool
	MainPID      int
	Requires     []string
	SocketActive bool // docker.socket listens
	Started      bool // at least once since the boot
	// Boot is known only while the unit runs dockerd. A stopped one may be disabled on purpose.
	Boot Boot
}

// Down reports whether the unit exists and has no dockerd.
func (u Unit) Down() bool {
	return u.Name != "" && u.LoadState != "not-found" && (isDown(u.ActiveState) || u.ActiveState == "deactivating")
}

// OnDemand reports whether a request to the API would start dockerd through docker.socket, or
// wait for a start that may keep failing.
func (u Unit) OnDemand() bool { return u.SocketActive && (u.Down() || u.ActiveState == "activating") }

// Connect returns a client for the local API that does not start a stopped dockerd through
// docker.socket. The exception is a unit that has not run since boot, which is meant to start on
// demand.
func Connect(host string) (*engine.Client, error) {
	if !IsDefaultHost(host) {
		return engine.Connect(host, engine.Options{})
	}
	return engine.ConnectLocal(host, func(ctx context.Context) error {
		if u := ReadSettings(ctx, host).Unit; u.SocketActive && u.Down() && u.Started {
			return fmt.Errorf("%s is %s", u.Name, u.ActiveState)
		}
		return nil
	})
}

// Unit describes the service. It starts nothing.
func (s *Systemd) Unit(ctx context.Context) (Unit, error) {
	conn, err := s.connectToEngine(ctx)
	if err != nil {
		return Unit{}, err
	}
	defer conn.Close()
	all, err := conn.GetAllPropertiesContext(ctx, s.service())
	if err != nil {
		return Unit{}, fmt.Errorf("read %s: %w", s.service(), err)
	}
	pid, _ := all["MainPID"].(uint32)
	u := Unit{Name: s.service(), MainPID: int(pid)}
	u.LoadState, _ = all["LoadState"].(string)
	u.ActiveState, _ = all["ActiveState"].(string)
	started, _ := all["InactiveExitTimestampMonotonic"].(uint64)
	u.Started = started > 0
	u.Requires, _ = all["Requires"].([]string)
	socket, _ := property(ctx, conn, s.socket(), "ActiveState")
	u.SocketActive = socket == "active"
	if u.ActiveState == "active" {
		u.Boot = newUnitReader(ctx, conn).boot(s.service(), s.socket(), all)
	}
	// Each command is a path, argv and results (org.freedesktop.systemd1(5)).
	if commands, _ := all["ExecStart"].([][]any); len(commands) > 0 && len(commands[0]) > 1 {
		argv, _ := commands[0][1].([]string)
		env, complete := unitEnvironment(all)
		u.Argv = expand(argv, env)
		u.Incomplete = !complete
	}
	return u, nil
}

// connectToEngine also chooses between docker.service and the snap's unit.
func (s *Systemd) connectToEngine(ctx context.Context) (*dbus.Conn, error) {
	conn, err := s.connect(ctx)
	if err != nil || s.Service != "" {
		return conn, err
	}
	s.Service = DefaultUnit
	if snap := rank(ctx, conn, SnapUnit); snap != nil && slices.Compare(snap, rank(ctx, conn, DefaultUnit)) > 0 {
		s.Service = SnapUnit
		s.Socket = cmp.Or(s.Socket, "snap.docker.dockerd.socket")
	}
	return conn, nil
}

// rank orders the units of a host that has both. It prefers the running unit, then the unit that ran
// last, so that a guard starts the unit that was stopped. It is nil for a unit that does not exist.
func rank(ctx context.Context, conn *dbus.Conn, unit string) []uint64 {
	all, err := conn.GetUnitPropertiesContext(ctx, unit)
	if err != nil || all["LoadState"] == "not-found" {
		return nil
	}
	is := func(property, value string) uint64 {
		if all[property] == value {
			return 1
		}
		return 0
	}
	ranLast, _ := all["ActiveExitTimestampMonotonic"].(uint64)
	return []uint64{is("ActiveState", "active"), is("LoadState", "loaded"), ranLast, is("UnitFileState", "enabled")}
}

// unitEnvironment reads Environment= and the files of EnvironmentFile=.
func unitEnvironment(properties map[string]any) (env map[string]string, complete bool) {
	env = map[string]string{}
	complete = true
	entries, _ := properties["Environment"].([]string)
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	files, _ := properties["EnvironmentFiles"].([][]any) // path, and whether it may be missing
	for _, file := range files {
		path, _ := file[0].(string)
		data, err := textfile.Read(path)
		if (err != nil && !isMissing(path, err)) || strings.ContainsAny(path, "*?[") {
			complete = false
		}
		for _, line := range textfile.Lines([]byte(strings.ReplaceAll(string(data), "\\\n", ""))) {
			name, value, _ := strings.Cut(line, "=")
			value = strings.TrimSpace(value)
			env[strings.TrimSpace(name)] = unquote(value)
			if strings.Count(value, `"`)%2+strings.Count(value, "'")%2 > 0 {
				complete = false // the value continues on the next line
			}
		}
	}
	return env, complete
}

// expand follows systemd.service(5): $NAME as a word is split into words, and ${NAME} is not.
func expand(argv []string, env map[string]string) (expanded []string) {
	for _, arg := range argv {
		if name, ok := strings.CutPrefix(arg, "$"); ok && !strings.ContainsAny(name, "{$") {
			for word := range strings.FieldsSeq(env[name]) {
				expanded = append(expanded, unquote(word))
			}
			continue
		}
		if strings.Contains(arg, "${") {
			arg = os.Expand(arg, func(name string) string { return env[name] })
		}
		expanded = append(expanded, arg)
	}
	return expanded
}

func unquote(text string) string {
	if n := len(text); n >= 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
		return text[1 : n-1]
	}
	return text
}
