package dockerd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"
)

// OneShot is a command to run as a systemd unit. It gets no environment from this process,
// because everybody can read a unit's variables.
type OneShot struct {
	Name         string
	Argv         []string
	In, Out, Err *os.File
	// StreamsFlag, if set, is the flag with which the command takes a socket for ReceiveStreams.
	// It is used if the bus refuses to pass files, as it may under SELinux.
	StreamsFlag string
}

// RunOneShot runs a command in its own unit, outside this process's sandbox, and returns the exit
// code. Death by a signal is an error. When ctx is done, it stops the unit and waits for it.
func (s *Systemd) RunOneShot(ctx context.Context, o OneShot) (code int, err error) {
	conn, result, err := s.startOneShot(ctx, o.Name, o.Argv,
		fileProperty("StandardInput", o.In), fileProperty("StandardOutput", o.Out), fileProperty("StandardError", o.Err))
	if refused := err; refused != nil && o.StreamsFlag != "" && ctx.Err() == nil {
		slog.Debug("D-Bus does not pass file descriptors, so a socket is used", "err", refused)
		l, offerErr := offerStreams(o.In, o.Out, o.Err)
		if offerErr != nil {
			return 0, errors.Join(refused, offerErr)
		}
		defer l.Close() //nolint:errcheck // it may be closed already
		conn, result, err = s.startOneShot(ctx, o.Name, append(slices.Clone(o.Argv), o.StreamsFlag+"="+l.Addr().String()))
	}
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	select {
	case outcome := <-result:
		return oneShotEnded(ctx, conn, o.Name, outcome)
	case <-ctx.Done():
		return 0, stopOneShot(context.WithoutCancel(ctx), conn, o.Name, ctx.Err())
	}
}

// startOneShot uses a new connection each time: the bus drops a connection whose files it cannot
// receive.
func (s *Systemd) startOneShot(ctx context.Context, name string, argv []string, more ...dbus.Property) (*dbus.Conn, chan string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return nil, nil, fmt.Errorf("find working directory: %w", err)
	}
	conn, err := s.connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	result := make(chan string, 1)
	_, err = conn.StartTransientUnitContext(ctx, name, "fail", append([]dbus.Property{
		dbus.PropDescription(strings.Join(argv, " ")),
		dbus.PropExecStart(escapeDollars(argv), false), // true would ignore a failure, despite the parameter's name
		dbus.PropType("oneshot"),
		noCore(),
		{Name: "OOMScoreAdjust", Value: godbus.MakeVariant(int32(500))}, // killed before the host's dockerd and containers
		{Name: "WorkingDirectory", Value: godbus.MakeVariant(dir)},
	}, more...), result)
	if err != nil {
		conn.Close()
		return nil, nil, fmt.Errorf("start %s: %w", name, err)
	}
	return conn, result, nil
}

func fileProperty(stream string, f *os.File) dbus.Property {
	return dbus.Property{Name: stream + "FileDescriptor", Value: godbus.MakeVariant(godbus.UnixFD(f.Fd()))}
}

// oneShotEnded returns the exit code and resets a failed unit. result is the job's result
// (org.freedesktop.systemd1(5), JobRemoved).
func oneShotEnded(ctx context.Context, conn *dbus.Conn, name, result string) (int, error) {
	if result == "done" {
		return 0, nil
	}
	code, err := oneShotCode(ctx, conn, name, result)
	if forgot := conn.ResetFailedUnitContext(ctx, name); forgot != nil {
		err = errors.Join(err, fmt.Errorf("forget %s: %w", name, forgot))
	}
	return code, err
}

func oneShotCode(ctx context.Context, conn *dbus.Conn, name, result string) (int, error) {
	how, err := serviceNumber(ctx, conn, name, "ExecMainCode")
	if err != nil {
		return 0, err
	}
	status, err := serviceNumber(ctx, conn, name, "ExecMainStatus")
	if err != nil {
		return 0, err
	}
	const exited, killed, dumped = 1, 2, 3 // CLD_* of siginfo.h
	switch {
	case how == exited && status != 0:
		return status, nil
	case how == killed || how == dumped:
		return 0, fmt.Errorf("%s was killed by %s (%s)", name, unix.SignalName(unix.Signal(status)), serviceResult(ctx, conn, name))
	}
	return 0, fmt.Errorf("%s ended: %s", name, result)
}

// serviceResult returns systemd's reason, such as oom-kill.
func serviceResult(ctx context.Context, conn *dbus.Conn, name string) string {
	p, err := conn.GetServicePropertyContext(ctx, name, "Result")
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(p.Value.Value())
}

func serviceNumber(ctx context.Context, conn *dbus.Conn, name, of string) (int, error) {
	p, err := conn.GetServicePropertyContext(ctx, name, of)
	if err != nil {
		return 0, fmt.Errorf("read the exit status of %s: %w", name, err)
	}
	n, ok := p.Value.Value().(int32)
	if !ok {
		return 0, fmt.Errorf("read the exit status of %s: %s is not a number", name, of)
	}
	return int(n), nil
}

func stopOneShot(ctx context.Context, conn *dbus.Conn, name string, cause error) error {
	ctx, cancel := context.WithTimeout(ctx, systemdStopTimeout)
	defer cancel()
	result := make(chan string, 1)
	if _, err := conn.StopUnitContext(ctx, name, "replace", result); err != nil {
		return fmt.Errorf("stop %s: %w: %w", name, err, cause)
	}
	if err := awaitJobs(ctx, result, 1, systemdStopTimeout); err != nil {
		return fmt.Errorf("stop %s: %w: %w", name, err, cause)
	}
	_ = conn.ResetFailedUnitContext(ctx, name) // the unit may not have failed
	return cause
}
