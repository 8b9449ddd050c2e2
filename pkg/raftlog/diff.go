package raftlog

import (
	"bytes"
	"fmt"
	"slices"
)

// Change is an object that differs between two states.
type Change struct {
	// Op is create if only the later state has the object, remove if only the
	// earlier one has it, otherwise update.
	Op Op
	// Before is the zero value for create, After for remove.
	Before, After Object
}

// Object returns the object after the change, or before its removal.
func (c Change) Object() Object {
	if c.Op == Remove {
		return c.Before
	}
	return c.After
}

// Diff compares two states of a swarm. It returns the changes by kind in the
// order of [Kinds], then by ID. It can be limited to some kinds. Objects with
// the same bytes are equal. For others, [Change.Fields] returns the fields that
// differ, which may be none.
func Diff(before, after *State, of ...Kind) []Change {
	var changes []Change
	for _, kind := range Kinds() {
		if len(of) == 0 || slices.Contains(of, kind) {
			changes = append(changes, merge(before.OfKind(kind), after.OfKind(kind))...)
		}
	}
	return changes
}

// merge compares two lists sorted by ID.
func merge(old, recent []Object) []Change {
	var changes []Change
	for len(old) > 0 || len(recent) > 0 {
		switch {
		case len(recent) == 0 || (len(old) > 0 && old[0].ID < recent[0].ID):
			changes = append(changes, Change{Op: Remove, Before: old[0]})
			old = old[1:]
		case len(old) == 0 || recent[0].ID < old[0].ID:
			changes = append(changes, Change{Op: Create, After: recent[0]})
			recent = recent[1:]
		default:
			if !bytes.Equal(old[0].raw, recent[0].raw) {
				changes = append(changes, Change{Op: Update, Before: old[0], After: recent[0]})
			}
			old = old[1:]
			recent = recent[1:]
		}
	}
	return changes
}

// FieldChange is a field that differs between two versions of an object.
type FieldChange struct {
	// Path consists of the names in [Object.AppendJSON], the keys of maps, and for
	// lists the index, or the name of an environment variable.
	Path []string
	// Before and After are JSON, "" if the field is absent or zero. For a changed
	// secret both are [Redacted].
	Before, After string
	// Churn is true for a field that the swarm changes by itself.
	Churn bool
}

// Fields returns what an update changed, in the order of the fields in the message. For other changes
// it returns nothing. Secrets are redacted unless reveal is true. Data from a newer Docker Engine may
// cause an error.
//
// Versions and times are churn. For a node, so are its state, its certificate and its network
// addresses; for a service its previous specification, the progress of updates and jobs, and its
// endpoint; for the cluster the keys for network traffic, changed twice a day, and the certificates of
// removed nodes; for a volume where it is published; for a task everything.
func (c Change) Fields(reveal bool) ([]FieldChange, error) {
	if c.Op != Update {
		return nil, nil
	}
	at := rank(c.After.Kind)
	if at < 0 {
		return nil, fmt.Errorf("compare %s: no value", c.After)
	}
	changes, err := kinds[at].shape().Changes(c.Before.raw, c.After.raw, reveal)
	if err != nil {
		return nil, fmt.Errorf("compare %s: %w", c.After, err)
	}
	fields := make([]FieldChange, len(changes))
	for i, change := range changes {
		fields[i] = FieldChange{change.Path, change.Before, change.After, isChurn(c.After.Kind, change.Path)}
	}
	return fields, nil
}

func isChurn(kind Kind, path []string) bool {
	if kind == KindTask || path[0] == "meta" {
		return true
	}
	switch kind {
	case KindNode:
		return slices.Contains([]string{"attachment", "attachments", "certificate"}, path[0]) ||
			(path[0] == "status" && len(path) > 1 && path[1] != "addr")
	case KindService:
		return slices.Contains([]string{
			"specVersion", "previousSpec", "previousSpecVersion", "endpoint", "updateStatus", "jobStatus",
		}, path[0])
	case KindCluster:
		return slices.Contains([]string{
			"networkBootstrapKeys", "encryptionKeyLamportClock", "blacklistedCertificates",
		}, path[0])
	case KindVolume:
		return path[0] == "publishStatus"
	}
	return false
}
