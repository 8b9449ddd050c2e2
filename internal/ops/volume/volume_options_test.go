package volume

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestVolumeCreatedByHand(t *testing.T) {
	t.Parallel()
	newer := files{"rows": "newer"}
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		labels          map[string]string
		isDevice        bool
		surviving, want files
	}{
		"new disk":           {labels: labels("=true"), want: photos},
		"surviving disk":     {labels: labels("=true"), surviving: newer, want: newer},
		"surviving database": {labels: labels(".dump=echo rows", ".restore=false", ".dump.mounts=/data"), surviving: newer, want: newer},
		"block device":       {labels: labels("=true"), isDevice: true},
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			dir := w.nodes["n1"].Binds + "/media"
			options := map[string]string{"type": "none", "o": "bind", "device": dir}
			if c.isDevice {
				options = map[string]string{"type": "ext4", "o": "key=SECRET-bind", "device": "/dev/disk/by-label/media"}
				dir = w.nodes["n1"].VolumeDir("media")
			}
			_, err := w.nodes["n1"].CreateVolume(t.Context(), "media", options)
			require.NoError(t, err)
			w.write(dir, photos)
			w.deploy("app", c.labels, volumeAt("media", "/data"))
			w.backUp("")
			record, err := json.Marshal(w.backups("app"))
			require.NoError(t, err)

			restore := w.loseAll(renamed)
			w.write(dir, c.surviving)
			problems := append(restore(), restore()...)
			if runs := w.inventory().Model.Running()["app"] > 0; runs == c.isDevice || runs != (len(problems) == 0) {
				t.Errorf("the service runs: %v, with the problems %v", runs, problems)
			}
			if v, _ := w.nodes["a"].Volume(t.Context(), "media"); v == nil || !maps.Equal(v.Options, options) {
				t.Errorf("got the volume %v", v)
			}
			if strings.Contains(fmt.Sprint(string(record), problems, w.steps), "SECRET") {
				t.Error("the password is readable")
			}
			if !c.isDevice {
				w.want(dir, c.want)
			}
		}
	}
	concurrently(t, tests)
}
