package restore_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
)

func TestVolumeCreatedByHand(t *testing.T) {
	t.Parallel()
	newer := files{"photo": volumetest.Photos["photo"], "rows": "newer"}
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		labels          map[string]string
		isDevice        bool
		surviving, want files
	}{
		"new disk":           {labels: volumetest.Labels("=true"), want: volumetest.Photos},
		"surviving disk":     {labels: volumetest.Labels("=true"), surviving: newer, want: newer},
		"surviving database": {labels: volumetest.Labels(".dump=echo rows", ".restore=false", ".dump.mounts=/data"), surviving: newer, want: newer},
		"block device":       {labels: volumetest.Labels("=true"), isDevice: true},
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			dir := w.Nodes["n1"].Binds + "/media"
			options := map[string]string{"type": "none", "o": "bind", "device": dir}
			if c.isDevice {
				options = map[string]string{"type": "ext4", "o": "key=SECRET-bind", "device": "/dev/disk/by-label/media"}
				dir = w.Nodes["n1"].VolumeDir("media")
			}
			_, err := w.Nodes["n1"].CreateVolume(t.Context(), "media", options)
			require.NoError(t, err)
			w.Write(dir, volumetest.Photos)
			w.Deploy("app", c.labels, volumetest.VolumeAt("media", "/data"))
			w.BackUp("")
			record, err := json.Marshal(w.Backups("app"))
			require.NoError(t, err)

			disk := t.TempDir() + "/disk"
			require.NoError(t, os.Rename(dir, disk))
			restore := w.LoseAll(renamed)
			if c.surviving != nil {
				require.NoError(t, os.Rename(disk, dir))
				w.Write(dir, c.surviving)
			}
			problems := append(restore(), restore()...)
			if runs := w.Inventory().Model.Running()["app"] > 0; runs == c.isDevice || runs != (len(problems) == 0) {
				t.Errorf("the service runs: %v, with the problems %v", runs, problems)
			}
			if v, _ := w.Nodes["a"].Volume(t.Context(), "media"); v == nil || !maps.Equal(v.Options, options) {
				t.Errorf("got the volume %v", v)
			}
			if strings.Contains(fmt.Sprint(string(record), problems, w.Steps), "SECRET") {
				t.Error("the password is readable")
			}
			if !c.isDevice {
				w.Want(dir, c.want)
			}
		}
	}
	volumetest.Concurrently(t, tests)
}
