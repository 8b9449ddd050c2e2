package dockerd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

const (
	// dependentsStopTimeout is above the 90 s after which systemd kills a unit that
	// does not stop.
	dependentsStopTimeout  = 2 * time.Minute
	dependentsStartTimeout = 30 * time.Second
)

// stopsWith are the properties that list which units systemd stops along with a unit
// (systemd.unit(5), Requires= and the like).
var stopsWith = []string{"RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf"}

// stopDependents records and stops the units that systemd would stop with dockerd. They are stopped
// first, because a slow unit would look like a hung dockerd.
func (s *Systemd) stopDependents(ctx context.Context, conn *dbus.Conn, units []string) error {
	dependents, err := s.dependents(ctx, conn, units)
	if err != nil || len(dependents) == 0 {
		return err
	}
	if err := s.saveDependents(dependents); err != nil {
		return err
	}
	results := make(chan string, len(dependents))
	for _, u := range dependents {
		if _, err := conn.StopUnitContext(ctx, u, "replace", results); err != nil {
			return fmt.Errorf("stop %s: %w", u, err)
		}
	}
	// dockerd's own stop job deals with any that remain.
	_ = awaitJobs(ctx, results, len(dependents), dependentsStopTimeout)
	return ctx.Err()
}

// dependents returns the running dependent units, except this process's own: a backup
// that stopped and restarted itself would loop forever.
func (s *Systemd) dependents(ctx context.Context, conn *dbus.Conn, units []string) ([]string, error) {
	own, _ := conn.GetUnitNameByPID(ctx, uint32(os.Getpid())) // this process may have no unit
	var up []string
	seen := append([]string{own, s.socket(), s.service()}, units...)
	for todo := slices.Clone(units); len(todo) > 0; todo = todo[1:] {
		all, err := conn.GetUnitPropertiesContext(ctx, todo[0])
		if err != nil {
			return nil, err
		}
		state, _ := all["ActiveState"].(string)
		if !slices.Contains(units, todo[0]) {
			if isDown(state) {
				continue
			}
			up = append(up, todo[0])
		}
		for _, property := range stopsWith {
			names, _ := all[property].([]string)
			for _, name := range names {
				if !slices.Contains(seen, name) {
					seen = append(seen, name)
					todo = append(todo, name)
				}
			}
		}
	}
	return up, nil
}

// saveDependents adds to the units of an earlier Stop.
func (s *Systemd) saveDependents(units []string) error {
	if s.Note == "" {
		return nil
	}
	before, err := s.savedDependents()
	if err != nil {
		return err
	}
	for _, u := range before {
		if !slices.Contains(units, u) {
			units = append(units, u)
		}
	}
	return durable.WriteJSON(s.Note, units)
}

func (s *Systemd) savedDependents() ([]string, error) {
	units, err := durable.ReadJSON[[]string](s.Note, "stopped units")
	if units == nil || err != nil {
		return nil, err
	}
	return *units, nil
}

// StartDependents starts the units that Stop took down, and reports failures to Notice.
func (s *Systemd) StartDependents(ctx context.Context) {
	units, err := s.savedDependents()
	if err == nil && len(units) > 0 {
		err = errors.Join(s.startDependents(ctx, units), durable.Remove(s.Note))
	}
	if err != nil {
		s.Notice.printf("units that were stopped with %s: %v", s.service(), err)
	}
}

func (s *Systemd) startDependents(ctx context.Context, units []string) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	var failed []error
	results := map[string]chan string{}
	for _, u := range units {
		result := make(chan string, 1)
		if _, err := conn.StartUnitContext(ctx, u, "replace", result); err != nil {
			failed = append(failed, fmt.Errorf("start %s: %w", u, err))
			continue
		}
		results[u] = result
	}
	end := time.Now().Add(dependentsStartTimeout)
	for u, result := range results {
		if err := awaitJobs(ctx, result, 1, max(time.Until(end), time.Second)); err != nil {
			failed = append(failed, fmt.Errorf("start %s: %w", u, err))
		}
	}
	return errors.Join(failed...)
}
