package data_test

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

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
