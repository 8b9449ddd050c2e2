package data_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// newFastRig gives the repositories that commands create a cheap key. Agents still create theirs with restic. It does
// not suit a test that must act while restic runs.
func newFastRig(t *testing.T, o lab.Options) *e2e.VolumeRig {
	v := e2e.NewVolumeRig(t, o)
	v.Check(os.Symlink(nodetest.FastRestic(t), filepath.Join(v.Dir, "restic")))
	v.Env = append(v.Env, "PATH="+v.Dir+":"+filepath.Dir(e2e.Exe)+":"+os.Getenv("PATH"))
	return v
}

// newRigOnExt4 puts the lab on a file system that shows every change, so that a pause needs only the changed files.
func newRigOnExt4(t *testing.T, o lab.Options) *e2e.VolumeRig {
	disk := labtest.Dir(t)
	nodetest.MountDiskOfSize(t, "ext4", disk, "6G")
	o.Dir = filepath.Join(disk, "l")
	return e2e.NewVolumeRig(t, o)
}

// part runs a subtest, and then removes its services.
func part(v *e2e.VolumeRig, name string, test func(*e2e.VolumeRig)) {
	v.Run(name, func(t *testing.T) {
		v := &e2e.VolumeRig{Fixture: v.With(t), Configs: v.Configs}
		defer v.Shell("m1", "docker service ls --quiet | xargs -r docker service rm")
		test(v)
	})
}

// backups returns the records of a service, the newest first.
func backups(v *e2e.VolumeRig, service string) []volumes.Backup {
	v.Helper()
	var list struct{ Backups []volumes.Backup }
	v.Decode(v.Must("volume", "list", "-o", "json"), &list)
	return slices.DeleteFunc(list.Backups, func(b volumes.Backup) bool { return b.Service != service })
}

func wantBackups(v *e2e.VolumeRig, service string, count int) {
	v.Helper()
	if got := len(backups(v, service)); got != count {
		v.Errorf("service %s has %d backups, want %d", service, got, count)
	}
}
