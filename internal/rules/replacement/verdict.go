// Package replacement decides whether a host was replaced while it was lost. It does no I/O.
package replacement

import (
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// ErrReplaced refuses work on a host that has a Verdict.
var ErrReplaced = errors.New("the host must not run the swarm")

// Verdict says that a swarm continues without a host, which was replaced or only removed.
type Verdict struct {
	// NodeID, ClusterID, Hostname and Addr describe the replaced host. Addr is an IP address, or empty.
	NodeID    string `json:"node_id"`
	ClusterID string `json:"cluster_id"`
	Hostname  string `json:"hostname"`
	Addr      string `json:"addr,omitempty"`
	IsWorker  bool   `json:"worker,omitempty"`
	// Lost is when the host was last part of a working swarm, or zero if that is not known.
	Lost time.Time `json:"lost,omitzero"`
	// By is the host name of a manager of the swarm that has continued without it, and Timeline is that swarm's timeline.
	By       string `json:"by"`
	Timeline string `json:"timeline"`
	// Recovered is when that timeline began. It is zero if the node was removed from a swarm that kept its quorum.
	Recovered time.Time `json:"recovered,omitzero"`
	// IsRemoved means that By has confirmed that it does not count the host. Otherwise only a store speaks against the host.
	IsRemoved bool `json:"removed,omitempty"`
	Removal
	// IsProvisional means that the recovery is still running, and may be about to join this host again.
	IsProvisional bool `json:"provisional,omitempty"`
	// Running names the services and the other containers that run on the host. It is nil if dockerd does not answer.
	Running []string `json:"running"`
}

// IsOnlyRemoved reports whether nothing is known to have taken the host's place.
func (v *Verdict) IsOnlyRemoved() bool { return v.Recovered.IsZero() && v.Successor == "" }

// RestoredOn names the host that has got some data since this host was lost, or returns "".
func (v *Verdict) RestoredOn(d workload.Data) (hostname string) {
	if v.Lost.IsZero() { // the service may have returned to this host after the restore
		return ""
	}
	for _, got := range v.Restored {
		if got.Data == d && got.At.After(v.Lost) {
			return got.Hostname
		}
	}
	return ""
}

func (v *Verdict) isFinal() bool { return v != nil && !v.IsProvisional }

// String says what has become of the host.
func (v *Verdict) String() string {
	switch {
	case v.IsOnlyRemoved():
		return fmt.Sprintf("%s was removed from the swarm of %s", v.Hostname, v.By)
	case v.Recovered.IsZero():
		return fmt.Sprintf("%s was replaced: %s has its place in the swarm of %s", v.Hostname, v.Successor, v.By)
	}
	return fmt.Sprintf("%s was replaced: its swarm was recovered at %s, and continues on %s as timeline %s", v.Hostname, units.Time(v.Recovered), v.By, v.Timeline)
}

// DescribeRunning returns a sentence about Running.
func (v *Verdict) DescribeRunning() string {
	const maxNames = 10
	switch {
	case v.Running == nil:
		return "It is not known what runs on this host, because dockerd does not answer."
	case len(v.Running) == 0:
		return "No container runs on this host."
	}
	return "This host still runs " + words.ListSome(v.Running, maxNames) + "."
}

// Err returns an error that wraps ErrReplaced, or nil for a nil verdict.
func (v *Verdict) Err() error {
	if v == nil {
		return nil
	}
	return fmt.Errorf("%w. %s", ErrReplaced, v)
}
