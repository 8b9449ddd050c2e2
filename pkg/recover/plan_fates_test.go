package recover

import (
	"context"
	"io/fs"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// diskHost is a host whose volume pg may be empty. The scheduler's volumes are those with files.
type diskHost struct {
	scheduledDaemon
	hasEmptyVolume bool
}

func (h diskHost) Status(ctx context.Context) (Status, error) {
	st, err := h.scheduledDaemon.Status(ctx)
	if err == nil {
		st.DataRoot = "/docker"
	}
	return st, err
}

func (h diskHost) Has(ctx context.Context, d workload.Data) (bool, error) {
	has, err := h.scheduledDaemon.Has(ctx, d)
	return has || h.hasEmptyVolume, err
}

func (h diskHost) isEmptyDir(_ context.Context, path string) (bool, error) {
	isFilled := h.f.volumes[h.host+"/pg"]
	switch {
	case path == "/docker/volumes":
		return false, nil
	case path == "/docker/volumes/pg/_data" && (isFilled || h.hasEmptyVolume):
		return !isFilled, nil
	}
	return false, fs.ErrNotExist
}

// giveDisk makes the files of m1 visible.
func giveDisk(o *RunOptions, hasEmptyVolume bool) {
	m1 := &o.Gather.Managers[0]
	h := diskHost{m1.Daemon.(scheduledDaemon), hasEmptyVolume}
	m1.Daemon, m1.IsEmptyDir = h, h.isEmptyDir
}

// startLate starts dockerd on m1 when the run asks for it.
func (s *scheduledSwarm) startLate(o *RunOptions) {
	s.others["m1"].down = true
	o.Plan.Fenced = []string{"m1"}
	o.Progress = func(text string) {
		if strings.HasPrefix(text, "waiting for dockerd on m1") {
			s.others["m1"].down = false
		}
	}
}

func TestLateHostWithAnEmptyVolume(t *testing.T) {
	bubble(t, "gets the backup first", func(t *testing.T) {
		d, o := newDataCase(t)
		giveDisk(&o, true)
		d.s.startLate(&o)
		_, err := runScheduled(t, o)
		require.NoError(t, err)
		d.s.f.want(t, "db", "on m1")
	})
}
