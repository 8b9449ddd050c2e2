// Package retentions lets the managers know each other's retention, so that none deletes a backup that another one keeps. Each has
// its own configuration, and they need no agent: the swarm has a config with one label for each of them.
package retentions

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

const (
	configName = "swarmdr-retention"
	// lastFile has what the swarm has answered last, for an expiry without a quorum.
	lastFile = "retentions.json"
	timeout  = 5 * time.Second
)

// Entry is the retention of one manager. A zero Retention means that this manager expires nothing, and leaves that to the others.
type Entry struct {
	Hostname  string           `json:"-"`
	Snapshots config.Retention `json:"snapshots,omitzero"`
	Data      config.Retention `json:"data,omitzero"`
	// ExpireRemoved is zero if the backups of a removed service stay for good.
	ExpireRemoved time.Duration `json:"expire_removed,omitzero"`
}

// Differences returns a clause for each setting that another manager has set otherwise.
func (e Entry) Differences(other Entry) (clauses []string) {
	add := func(what string, own, theirs config.Retention) {
		if unset := (config.Retention{}); own != theirs && own != unset && theirs != unset {
			clauses = append(clauses, fmt.Sprintf("keeps %s by {%s}, and this manager by {%s}", what, describe(theirs), describe(own)))
		}
	}
	add("snapshots", e.Snapshots, other.Snapshots)
	if e.Data != e.Snapshots || other.Data != other.Snapshots {
		add("backups of data", e.Data, other.Data)
	}
	if e.ExpireRemoved != other.ExpireRemoved {
		clauses = append(clauses, "has another value for volumes.expire_removed than this manager")
	}
	return clauses
}

func describe(r config.Retention) string {
	var rules []string
	names := []string{"last", "hourly", "daily", "weekly", "monthly", "yearly"}
	for i, count := range []int{r.Last, r.Hourly, r.Daily, r.Weekly, r.Monthly, r.Yearly} {
		if count > 0 {
			rules = append(rules, fmt.Sprintf("%s: %d", names[i], count))
		}
	}
	if r.Within > 0 {
		rules = append(rules, "within: "+r.Within.String())
	}
	return strings.Join(rules, ", ")
}

// Of returns the entry of a configuration.
func Of(c config.Config) Entry {
	return Entry{Snapshots: c.Retention, Data: cmp.Or(c.Volumes.Retention, c.Retention), ExpireRemoved: time.Duration(c.Volumes.ExpireRemoved)}
}

// Swarm is the API of a manager.
type Swarm interface {
	lease.Store
	Status(ctx context.Context) (engine.Status, error)
	Managers(ctx context.Context) ([]engine.Node, error)
}

// Longest returns the retention that keeps all that this manager or another one keeps. It changes nothing. If the swarm cannot be
// asked, it takes the others' as they were last.
func Longest(ctx context.Context, swarm Swarm, c config.Config) (Entry, error) {
	others, err := Read(ctx, swarm)
	if err != nil {
		others, err = readLast(c)
	}
	return Of(c).with(others), err
}

func readLast(c config.Config) ([]Entry, error) {
	last, err := durable.ReadJSON[[]Entry](filepath.Join(c.StateDir, lastFile), "the retention of the other managers")
	return *cmp.Or(last, new([]Entry)), err
}

func (e Entry) with(others []Entry) Entry {
	for _, other := range others {
		e.Snapshots = longer(e.Snapshots, other.Snapshots)
		e.Data = longer(e.Data, other.Data)
		if other.ExpireRemoved == 0 || (e.ExpireRemoved != 0 && other.ExpireRemoved > e.ExpireRemoved) {
			e.ExpireRemoved = other.ExpireRemoved
		}
	}
	return e
}

// longer keeps what either keeps, because each rule keeps more with a larger value.
func longer(own, other config.Retention) config.Retention {
	if own == (config.Retention{}) {
		return own
	}
	return config.Retention{
		Last: max(own.Last, other.Last), Hourly: max(own.Hourly, other.Hourly), Daily: max(own.Daily, other.Daily),
		Weekly: max(own.Weekly, other.Weekly), Monthly: max(own.Monthly, other.Monthly), Yearly: max(own.Yearly, other.Yearly),
		Within: max(own.Within, other.Within),
	}
}

// Read returns the entries of the other managers that the swarm still has.
func Read(ctx context.Context, swarm Swarm) ([]Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := readState(ctx, swarm)
	if err != nil {
		return nil, err
	}
	return s.others()
}

// Publish tells the other managers the retention of c, and remembers theirs. It writes only what has changed.
func Publish(ctx context.Context, swarm Swarm, c config.Config) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := readState(ctx, swarm)
	for ; err == nil; s, err = readState(ctx, swarm) {
		if err = s.write(ctx, swarm, Of(c)); !errors.Is(err, lease.ErrConflict) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("tell the other managers this one's retention: %w", err)
	}

	others, err := s.others()
	if err != nil {
		return err
	}
	last, err := readLast(c)
	isSame := func(a, b Entry) bool {
		b.Hostname = a.Hostname // the file has none
		return a == b
	}
	if err == nil && slices.EqualFunc(others, last, isSame) {
		return nil
	}
	return cmp.Or(durable.MkdirAll(c.StateDir), durable.WriteJSON(filepath.Join(c.StateDir, lastFile), others))
}

type state struct {
	self     string
	managers []engine.Node
	// object has no ID if the config does not exist.
	object lease.Object
}

func readState(ctx context.Context, swarm Swarm) (s state, err error) {
	status, err := swarm.Status(ctx)
	if err != nil {
		return s, err
	}
	s.self = status.NodeID
	if s.managers, err = swarm.Managers(ctx); err != nil || len(s.managers) < 2 {
		return s, err
	}
	if s.object, err = swarm.ReadLabels(ctx, configName); errors.Is(err, lease.ErrNotExist) {
		return s, nil
	}
	return s, err
}

func (s state) others() (all []Entry, err error) {
	for _, m := range s.managers {
		text := s.object.Labels[m.NodeID]
		if text == "" || m.NodeID == s.self {
			continue
		}
		e := Entry{Hostname: m.Hostname}
		if err := json.Unmarshal([]byte(text), &e); err != nil {
			return nil, fmt.Errorf("read the retention of %s in the config %s: %w", m.Hostname, configName, err)
		}
		all = append(all, e)
	}
	return all, nil
}

func (s state) write(ctx context.Context, swarm Swarm, own Entry) error {
	if len(s.managers) < 2 {
		return nil
	}
	labels := map[string]string{}
	for _, m := range s.managers {
		if text := s.object.Labels[m.NodeID]; text != "" && m.NodeID != s.self {
			labels[m.NodeID] = text
		}
	}
	if own != (Entry{}) {
		text, _ := json.Marshal(own) // it has only numbers
		labels[s.self] = string(text)
	}

	switch o := s.object; {
	case maps.Equal(labels, o.Labels):
		return nil
	case o.ID == "":
		return swarm.CreateLabels(ctx, configName, labels)
	default:
		o.Labels = labels
		return swarm.UpdateLabels(ctx, o)
	}
}
