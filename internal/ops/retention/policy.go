package retention

import (
	"maps"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// knownPolicies holds the last retention policy applied to each manager in a store. A daily expiry may
// legitimately remove most snapshots, so the user confirms only a policy that is new for a manager.
type knownPolicies struct {
	path  string
	store string // URL
	known map[string]snapshot.Policy
}

func readPolicies(stateDir, store string) (*knownPolicies, error) {
	k := &knownPolicies{filepath.Join(stateDir, "expire.json"), store, map[string]snapshot.Policy{}}
	known, err := durable.ReadJSON[map[string]snapshot.Policy](k.path, "last policy")
	if known != nil {
		maps.Copy(k.known, *known)
	}
	return k, err
}

func (k *knownPolicies) key(cluster, node string) string {
	return k.store + " " + cluster + "/" + node
}

// legacyKey returns the key of earlier releases, which kept one policy for all names with a
// prefix.
func (k *knownPolicies) legacyKey(prefix string) string { return k.store + " " + prefix }

func (k *knownPolicies) matches(key string, p snapshot.Policy) bool {
	last, ok := k.known[key]
	p.AllowShrink, last.AllowShrink = false, false
	return ok && last == p
}

// save records the policy for each manager of the plan. It replaces the legacy entry for all names
// with that prefix.
func (k *knownPolicies) save(plan *snapshot.Plan, p snapshot.Policy, prefix string) error {
	_, changed := k.known[k.legacyKey(prefix)]
	delete(k.known, k.legacyKey(prefix))
	record := func(name snapshot.Name) {
		if key := k.key(name.Cluster(), name.Node()); !k.matches(key, p) {
			k.known[key], changed = p, true
		}
	}
	for _, kept := range plan.Keep {
		record(kept.Name)
	}
	for _, removed := range plan.Remove {
		record(removed.Name)
	}
	if !changed {
		return nil
	}
	if err := durable.MkdirAll(filepath.Dir(k.path)); err != nil {
		return err
	}
	return durable.WriteJSON(k.path, k.known)
}
