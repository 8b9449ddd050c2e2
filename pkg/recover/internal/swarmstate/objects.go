// Package swarmstate decides which objects of a raft log a recovery keeps.
package swarmstate

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// IsOwn reports whether swarmdr made the object for itself: its lease, the slots of
// schedules, the autopilot's journal, and test writes. Old ones would mislead, so they are
// never restored.
func IsOwn(o raftlog.Object) bool {
	return o.Kind == raftlog.KindConfig && slices.ContainsFunc(
		[]string{"swarmdr-lease", "swarmdr-autopilot", "swarmdr-slot-", "swarmdr-mark-", "swarmdr-proof-"},
		func(prefix string) bool { return strings.HasPrefix(o.Name, prefix) })
}

// RemoveOwn removes swarmdr's own objects from a state.
func RemoveOwn(st *raftlog.State) {
	for _, o := range st.OfKind(raftlog.KindConfig) {
		if IsOwn(o) {
			st.Delete(o.Kind, o.ID)
		}
	}
}

// IsPredefined reports whether the object is one of the networks that represent the bridge and host
// networks of each node. The swarm API does not list them.
func IsPredefined(o raftlog.Object) bool {
	return o.Kind == raftlog.KindNetwork && o.Label("com.docker.swarm.predefined") != ""
}
