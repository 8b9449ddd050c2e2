package dockerd

import (
	"reflect"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// A host leaves a second time after a failed join, when its containers have already lost their networks.
func TestSecondNoteKeepsLostNetworks(t *testing.T) {
	c := Containers{StateDir: t.TempDir(), Host: "m2"}
	local := engine.Attachment{Network: "local"}
	public := engine.Attachment{Network: "public", Aliases: []string{"edge"}}
	want := []engine.Standalone{{ID: "a", Networks: []engine.Attachment{local, public}}, {ID: "b", Networks: []engine.Attachment{public}}}
	require.NoError(t, c.add(want))
	require.NoError(t, c.add([]engine.Standalone{{ID: "a", Networks: []engine.Attachment{local}}}))
	notes, err := c.read()
	require.NoError(t, err)
	if !reflect.DeepEqual(notes["m2"], want) {
		t.Errorf("got %+v, want %+v", notes["m2"], want)
	}
}
