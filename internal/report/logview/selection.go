package logview

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Selection names objects of a state.
type Selection struct {
	Kinds []raftlog.Kind
	Name  string // all objects of these kinds if empty
}

// Find finds objects by name, ID or ID prefix.
func (of Selection) Find(state *raftlog.State) ([]raftlog.Object, error) {
	var objects []raftlog.Object
	for _, kind := range of.Kinds {
		objects = append(objects, state.OfKind(kind)...)
	}
	if of.Name == "" {
		return objects, nil
	}
	objects = slices.DeleteFunc(objects, func(o raftlog.Object) bool {
		return o.Name != of.Name && !strings.HasPrefix(o.ID, of.Name)
	})
	if len(objects) == 0 {
		return nil, fmt.Errorf("no %s %q in the log", of.kindName(), of.Name)
	}
	return objects, nil
}

func (of Selection) kindName() string {
	if len(of.Kinds) == 1 {
		return string(of.Kinds[0])
	}
	return "object"
}

// ErrNoObject is returned by FindObject if no object matches. Its text ends the message.
var ErrNoObject = errors.New("in the log")

// FindObject finds an object by name or by a unique ID prefix.
func FindObject(state *raftlog.State, kind raftlog.Kind, name string) (raftlog.Object, error) {
	all := state.OfKind(kind)
	if i := slices.IndexFunc(all, func(o raftlog.Object) bool { return o.Name == name }); i >= 0 {
		return all[i], nil
	}
	found := slices.DeleteFunc(all, func(o raftlog.Object) bool { return name == "" || !strings.HasPrefix(o.ID, name) })
	switch len(found) {
	case 0:
		return raftlog.Object{}, fmt.Errorf("no %s %q %w", kind, name, ErrNoObject)
	case 1:
		return found[0], nil
	}
	return raftlog.Object{}, host.Usagef("%d IDs begin with %q", len(found), name)
}
