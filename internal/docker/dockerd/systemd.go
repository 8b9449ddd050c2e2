package dockerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// Timeouts of one Stop or Start over systemd. An idle manager stops in 2 to 4
// s, one with containers in up to 15 s more (dockerd --shutdown-timeout).
const (
	systemdStopTimeout  = time.Minute
	systemdKillTimeout  = 30 * time.Second
	systemdStartTimeout = 2 * time.Minute
)

// Systemd controls dockerd over D-Bus. It is not for concurrent use.
//
// It stops the socket first. Otherwise any client of docker.sock would start docker.service again.
type Systemd struct {
	Service string // if empty, docker.service or the unit of the snap
	Socket  string // docker.socket if empty; a host without one is fine
	// Address of the bus, as in unix:path=/run/dbus/system_bus_socket; the
	// system's own if empty.
	Address string
	// StopTimeout is the time between SIGTERM and SIGKILL; a minute if 0. A dockerd without a leader
	// ignores SIGTERM for minutes.
	StopTimeout time.Duration
	// WaitForUnit extends StopTimeout to the unit's TimeoutStopSec=, for containers that stop slowly.
	// Use it only for a dockerd that has a leader.
	WaitForUnit bool
	// Note is the file in which Stop lists the units for StartDependents. If it is empty, they
	// stay down.
	Note string
	// Notice, if set, gets a message when dockerd is killed or a unit does not restart.
	Notice Notice

	socketWasActive *bool // nil before Stop
}

// Stop stops the socket and the service. If dockerd hangs, Stop kills only its main process:
// containers and shims stay.
func (s *Systemd) Stop(ctx context.Context) error {
	conn, err := s.connectToEngine(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	units, err := s.units(ctx, conn)
	if err != nil {
		return fmt.Errorf("stop %s: %w", s.service(), err)
	}
	if err := s.stopDependents(ctx, conn, units); err != nil {
		return fmt.Errorf("stop the units that depend on %s: %w", s.service(), err)
	}
	if err := s.stopUnits(ctx, conn, units); err != nil {
		return fmt.Errorf("stop %s: %w", s.service(), err)
	}
	if err := s.checkDown(ctx, conn, units); err != nil {
		return err
	}
	removeLeftoverVXLANs()
	return nil
}

func (s *Systemd) stopUnits(ctx context.Context, conn *dbus.Conn, units []string) error {
	results := make(chan string, len(units))
	for _, u := range units {
		if _, err := conn.StopUnitContext(ctx, u, "replace", results); err != nil {
			return err
		}
	}
	timeout, err := s.stopTimeout(ctx, conn)
	if err != nil {
		return err
	}
	err = awaitJobs(ctx, results, len(units), timeout)
	if !errors.Is(err, errJobTimeout) {
		return err
	}
	state, err := property(ctx, conn, s.service(), "ActiveState")
	if err != nil {
		return err
	}
	if !isDown(state) && state != "deactivating" {
		return fmt.Errorf("it is %s: its stop is waiting for another unit to stop", state)
	}
	s.Notice.printf("%s ignores SIGTERM: killing it", s.service())
	if err := conn.KillUnitWithTarget(ctx, s.service(), dbus.Main, int32(unix.SIGKILL)); err != nil {
		return fmt.Errorf("kill it: %w", err)
	}
	return s.awaitDown(ctx, conn, units)
}

// unitGrace gives systemd time to kill dockerd after the unit's timeout.
const unitGrace = 10 * time.Second

// stopTimeout is unlimited if WaitForUnit is set and the unit has no timeout.
func (s *Systemd) stopTimeout(ctx context.Context, conn *dbus.Conn) (time.Duration, error) {
	timeout := orDefault(s.StopTimeout, systemdStopTimeout)
	if !s.WaitForUnit {
		return timeout, nil
	}
	p, err := conn.GetUnitTypePropertyContext(ctx, s.service(), "Service", "TimeoutStopUSec")
	if err != nil {
		return 0, fmt.Errorf("read its stop timeout: %w", err)
	}
	usec, _ := p.Value.Value().(uint64) // all ones for infinity
	if usec > uint64(math.MaxInt64/time.Microsecond)/2 {
		return math.MaxInt64, nil
	}
	return max(timeout, time.Duration(usec)*time.Microsecond+unitGrace), nil
}

// Start starts the service, and the socket if it was active before Stop. Without an earlier
// Stop, as in a guard, it starts the socket if that is enabled.
func (s *Systemd) Start(ctx context.Context) error {
	conn, err := s.connectToEngine(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	// A kill leaves the unit failed, and systemd refuses both units after three starts in a
	// minute (StartLimitBurst=3 in docker.service). Ignore the error: a unit that is not
	// loaded has nothing to reset.
	_ = conn.ResetFailedUnitContext(ctx, s.socket())
	_ = conn.ResetFailedUnitContext(ctx, s.service())
	units := []string{s.service()}
	if s.wantsSocket(ctx, conn) {
		units = []string{s.socket(), s.service()}
	}
	for _, u := range units {
		if err := startUnit(ctx, conn, u); err != nil {
			return fmt.Errorf("start %s: %w", u, err)
		}
	}
	return nil
}

func startUnit(ctx context.Context, conn *dbus.Conn, unit string) error {
	result := make(chan string, 1)
	if _, err := conn.StartUnitContext(ctx, unit, "replace", result); err != nil {
		return err
	}
	return awaitJobs(ctx, result, 1, systemdStartTimeout)
}

// units lists the units to stop, in order, and records whether the socket was active.
func (s *Systemd) units(ctx context.Context, conn *dbus.Conn) ([]string, error) {
	service, err := property(ctx, conn, s.service(), "LoadState")
	if err != nil {
		return nil, err
	}
	if service == "not-found" {
		return nil, errors.New("systemd knows no such unit")
	}
	state, err := property(ctx, conn, s.socket(), "ActiveState")
	if err != nil {
		return nil, err
	}
	active := state == "active"
	if s.socketWasActive == nil {
		s.socketWasActive = &active
	}
	if isDown(state) {
		return []string{s.service()}, nil
	}
	return []string{s.socket(), s.service()}, nil
}

func (s *Systemd) wantsSocket(ctx context.Context, conn *dbus.Conn) bool {
	if s.socketWasActive != nil {
		return *s.socketWasActive
	}
	state, err := property(ctx, conn, s.socket(), "UnitFileState")
	return err == nil && (state == "enabled" || state == "enabled-runtime")
}

// awaitDown polls the units after a kill, because their stop jobs may have timed out.
func (s *Systemd) awaitDown(ctx context.Context, conn *dbus.Conn, units []string) error {
	ctx, cancel := context.WithTimeout(ctx, systemdKillTimeout)
	defer cancel()
	var last error
	err := await.Done(ctx, func() (bool, error) {
		last = s.checkDown(ctx, conn, units)
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("%w (last: %v)", err, last)
	}
	return nil
}

func (s *Systemd) checkDown(ctx context.Context, conn *dbus.Conn, units []string) error {
	for _, u := range units {
		state, err := property(ctx, conn, u, "ActiveState")
		if err != nil {
			return fmt.Errorf("check %s: %w", u, err)
		}
		if !isDown(state) {
			return fmt.Errorf("stop %s: it is %s", u, state)
		}
	}
	return nil
}

func isDown(state string) bool { return state == "inactive" || state == "failed" }

func (s *Systemd) connect(ctx context.Context) (*dbus.Conn, error) {
	dial := func() (*godbus.Conn, error) {
		return godbus.Connect(s.Address, godbus.WithContext(ctx), godbus.WithAuth(godbus.AuthExternal(strconv.Itoa(os.Getuid()))))
	}
	var conn *dbus.Conn
	var err error
	if s.Address == "" {
		conn, err = dbus.NewWithContext(ctx)
	} else {
		conn, err = dbus.NewConnection(dial)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	return conn, nil
}

func property(ctx context.Context, conn *dbus.Conn, unit, name string) (string, error) {
	p, err := conn.GetUnitPropertyContext(ctx, unit, name)
	if err != nil {
		return "", err
	}
	text, ok := p.Value.Value().(string)
	if !ok {
		return "", fmt.Errorf("property %s is not a string", name)
	}
	return text, nil
}

var errJobTimeout = errors.New("the systemd job timed out")

// awaitJobs waits for n jobs, which must all succeed.
func awaitJobs(ctx context.Context, results <-chan string, n int, timeout time.Duration) error {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for range n {
		select {
		case r := <-results:
			if r != "done" {
				return fmt.Errorf("the systemd job finished with result %q", r)
			}
		case <-timer.C:
			return errJobTimeout
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func orDefault(timeout, fallback time.Duration) time.Duration {
	if timeout <= 0 {
		return fallback
	}
	return timeout
}

func (s *Systemd) service() string { return cmp.Or(s.Service, DefaultUnit) }

func (s *Systemd) socket() string { return cmp.Or(s.Socket, "docker.socket") }
