package dockerd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// RunTransient starts argv in its own unit and returns once it runs. The command survives a kill of
// this process's unit, which reaches the whole cgroup. Everybody can read env (NAME=value), so pass
// secrets through stdin, which may be nil. systemd removes the unit when the command exits.
func (s *Systemd) RunTransient(ctx context.Context, name string, argv, env []string, stdin *os.File) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	properties := []dbus.Property{
		dbus.PropDescription(strings.Join(argv, " ")),
		dbus.PropExecStart(escapeDollars(argv), true),
		dbus.PropType("exec"),
		noCore(),
		{Name: "Environment", Value: godbus.MakeVariant(env)},
		{Name: "CollectMode", Value: godbus.MakeVariant("inactive-or-failed")},
	}
	if stdin != nil {
		properties = append(properties, fileProperty("StandardInput", stdin))
	}
	result := make(chan string, 1)
	_, err = conn.StartTransientUnitContext(ctx, name, "fail", properties, result)
	if err == nil {
		err = awaitJobs(ctx, result, 1, systemdStartTimeout)
	}
	if err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	return nil
}

// noCore keeps keys out of core dumps.
func noCore() dbus.Property {
	return dbus.Property{Name: "LimitCORE", Value: godbus.MakeVariant(uint64(0))}
}

// escapeDollars keeps systemd from expanding variables in a command's arguments:
// systemd.service(5), COMMAND LINES.
func escapeDollars(argv []string) []string {
	escaped := slices.Clone(argv)
	for i, arg := range argv[1:] {
		escaped[i+1] = strings.ReplaceAll(arg, "$", "$$")
	}
	return escaped
}
