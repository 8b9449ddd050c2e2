package raftlog

import (
	"bytes"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog/internal/wire"
)

func TestEditObject(t *testing.T) {
	const newerField = 999
	known, err := NewObject(&api.Service{
		ID: "s", Meta: api.Meta{Version: api.Version{Index: 7}},
		Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "db", Labels: map[string]string{"a": "1", "b": "2", "c": "3"}}},
	})
	require.NoError(t, err)
	o := newObject(rank(KindService), append(known.raw, "\xba\x3e\x05newer"...))
	original := bytes.Clone(o.Raw())
	setLabel := func(value string) func(api.StoreObject) {
		return func(v api.StoreObject) { v.(*api.Service).Spec.Annotations.Labels["a"] = value }
	}

	same, err := o.Edit(9, setLabel("1"))
	if err != nil || !bytes.Equal(same.Raw(), original) {
		t.Errorf("without a change: version %d, %v", same.Version(), err)
	}
	edited, err := o.Edit(9, setLabel("new"))
	require.NoError(t, err)
	if edited.ID != "s" || edited.Name != "db" || edited.Version() != 9 || edited.Label("a") != "new" || edited.Label("c") != "3" {
		t.Errorf("%s has version %d and the labels %q and %q", edited, edited.Version(), edited.Label("a"), edited.Label("c"))
	}
	if !edited.Newer() || string(wire.Bytes(edited.Raw(), newerField)) != "newer" {
		t.Error("the field from a newer Docker Engine is lost")
	}
	if !bytes.Equal(o.Raw(), original) {
		t.Error("the original has changed")
	}
	if _, err := (Object{}).Edit(9, setLabel("new")); err == nil {
		t.Error("the zero Object was edited")
	}
}
