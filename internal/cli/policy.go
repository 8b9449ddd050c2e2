package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// knownPolicies holds the last retention policy applied to each manager in a store. A
// daily expiry may rightly remove most snapshots, so the user confirms only a policy
// that is new for a manager.
type knownPolicies struct {
	path  string
	store string // URL
	known map[string]snapshot.Policy
}

func recallPolicies(lib *library) (*knownPolicies, error) {
	k := &knownPolicies{filepath.Join(lib.cfg.StateDir, "expire.json"), lib.URL(), map[string]snapshot.Policy{}}
	data, err := os.ReadFile(k.path)
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read last policy: %w", err)
	}
	if err := json.Unmarshal(data, &k.known); err != nil {
		return nil, fmt.Errorf("read last policy %s: %v", k.path, err)
	}
	return k, nil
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

// remember saves the policy for each manager of the plan. It replaces the one for all
// names with that prefix.
func (k *knownPolicies) remember(plan *snapshot.Plan, p snapshot.Policy, prefix string) error {
	_, changed := k.known[k.legacyKey(prefix)]
	delete(k.known, k.legacyKey(prefix))
	note := func(name snapshot.Name) {
		if key := k.key(name.Cluster(), name.Node()); !k.matches(key, p) {
			k.known[key], changed = p, true
		}
	}
	for _, kept := range plan.Keep {
		note(kept.Name)
	}
	for _, removed := range plan.Remove {
		note(removed.Name)
	}
	if !changed {
		return nil
	}
	data, err := json.MarshalIndent(k.known, "", "  ")
	if err != nil {
		return fmt.Errorf("encode policy: %w", err)
	}
	if err := durable.MkdirAll(filepath.Dir(k.path)); err != nil {
		return err
	}
	return durable.WriteFile(k.path, append(data, '\n'), 0o600)
}
