package drill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// compareStates checks that a recovered state has each object of a snapshot. It
// ignores tasks, because the swarm creates them itself, and swarmdr's own
// objects. drained is the ID of the node that the drill itself has drained.
func compareStates(want, have *raftlog.State, drained string) (map[string]Compared, error) {
	all := map[string]Compared{}
	for _, kind := range raftlog.Kinds() {
		objects := slices.DeleteFunc(want.OfKind(kind), recovery.IsOwn)
		if kind == raftlog.KindTask || len(objects) == 0 {
			continue
		}
		c := Compared{Snapshot: len(objects)}
		for _, o := range objects {
			if err := c.add(o, have, o.ID == drained); err != nil {
				return all, err
			}
		}
		all[string(kind)] = c
	}
	return all, nil
}

func (c *Compared) add(want raftlog.Object, st *raftlog.State, drained bool) error {
	have, ok := st.Object(want.Kind, want.ID)
	switch {
	case !ok:
		c.addLost(want, "is missing")
		return nil
	case have.Version() < want.Version():
		c.addLost(want, fmt.Sprintf("has version %d instead of %d", have.Version(), want.Version()))
		return nil
	}
	fields, err := differing(want, have, drained)
	switch {
	case err != nil:
		return err
	case len(fields) > 0:
		c.addLost(want, "differs in "+strings.Join(fields, ", "))
	case have.Version() == want.Version():
		c.Same++
	default:
		c.Newer++
	}
	return nil
}

func (c *Compared) addLost(o raftlog.Object, how string) {
	c.Lost = append(c.Lost, o.String()+" "+how)
}

// differing returns the fields that differ between two versions of an object. If have is newer, it
// ignores fields that a swarm changes by itself. It ignores the timeline, which each recovery changes.
// It does not compare bytes, because dockerd writes maps such as labels in random order.
func differing(want, have raftlog.Object, drained bool) ([]string, error) {
	changes, err := raftlog.Change{Op: raftlog.Update, Before: want, After: have}.Fields(false)
	if err != nil {
		return nil, fmt.Errorf("compare %s: %w", want, err)
	}
	newer := have.Version() > want.Version()
	var fields []string
	for _, f := range changes {
		path := strings.Join(f.Path, ".")
		isTimeline := want.Kind == raftlog.KindCluster && path == "spec.annotations.labels."+snapshot.TimelineLabel
		isExpected := newer && (f.Churn || dropsRequestedCA(f) || (drained && byDrill(f.Path)))
		if !isTimeline && !isExpected {
			fields = append(fields, path)
		}
	}
	return fields, nil
}

// dropsRequestedCA reports a change that each update of a swarm makes, because the API hides these fields. They only
// request a rotation, and the CA itself is in rootCa.
func dropsRequestedCA(f raftlog.FieldChange) bool {
	requests := []string{"spec.caConfig.signingCaCert", "spec.caConfig.signingCaKey"}
	return f.After == "" && slices.Contains(requests, strings.Join(f.Path, "."))
}

// byDrill reports differences that the drill itself causes in its node: the node is drained, and its
// host and Docker Engine version are different.
func byDrill(path []string) bool {
	return slices.Equal(path, []string{"spec", "availability"}) || path[0] == "description"
}
