package agents_test

import (
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/nastest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// oldSite has the service "site" with a local volume and a directory of a share. An earlier release has backed up both,
// and runs the commands until upgrade is called.
type oldSite struct {
	*e2e.VolumeRig
	local, shared string
	backedUp      map[string]map[string]string // by directory
}

func newOldSite(t *testing.T) *oldSite { return newSiteOf(t, "1fb436d2") }

func newSiteOf(t *testing.T, commit string) *oldSite {
	share := nastest.Start(t).Dir
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	s := &oldSite{VolumeRig: v, local: v.VolumeDir("m1", "site"), shared: share + "/site"}
	s.Programs = map[string]string{"m1": labtest.BuildRelease(t, commit)}
	s.Configure("volumes: {bind_paths: [" + share + "]}")
	s.Succeed("m1", "mkdir "+s.shared)
	s.CreateService("site", "--mount type=bind,dst=/site,src="+s.shared+" "+lab.TaskImage)
	s.Must("volume", "policy", "--share", share)
	s.backedUp = map[string]map[string]string{s.local: s.writePage(s.local), s.shared: s.writePage(s.shared)}
	s.Must("volume", "backup")
	return s
}

// writePage gives a directory new contents of the same size, and returns ListFiles.
func (s *oldSite) writePage(dir string) map[string]string {
	s.Succeed("m1", "head -c 300000 /dev/urandom >"+dir+"/page")
	return s.ListFiles(dir)
}

func (s *oldSite) upgrade() { s.Programs = nil }

// TestUpgradeDuringRestore kills `volume restore --keep-old` of 1fb436d2. This version must finish it with the same
// command. After the loss of one mount, that release has promised to keep the other.
func TestUpgradeDuringRestore(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, step := range []string{"restoring path", "into place"} {
		t.Run("all mounts/"+step, func(t *testing.T) { newOldSite(t).testAllMounts(step) })
		t.Run("lost share/"+step, func(t *testing.T) {
			s := newOldSite(t)
			s.testOnlyLost(step, s.shared, s.local)
		})
	}
	t.Run("lost volume/into place", func(t *testing.T) {
		s := newOldSite(t)
		s.testOnlyLost("into place", s.local, s.shared)
	})
}

// TestUpgradeKeepsRestores takes a token that 982b1626 has printed, and finishes the restores that it has begun.
func TestUpgradeKeepsRestores(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, step := range []string{"restoring path", "into place"} {
		t.Run(step, func(t *testing.T) { newSiteOf(t, "982b1626").testAllMounts(step) })
	}
	t.Run("token with a kept mount", func(t *testing.T) {
		s := newSiteOf(t, "982b1626")
		s.writePage(s.local)
		newer := s.writePage(s.shared)
		restore := s.Confirmed("site", "--keep-old", "--mount", "/data")
		s.upgrade()
		s.Must(restore...)
		s.WantFiles(s.local, s.backedUp[s.local])
		s.WantFiles(s.shared, newer)
	})
}

func (s *oldSite) testAllMounts(step string) {
	newer := map[string]map[string]string{s.local: s.writePage(s.local), s.shared: s.writePage(s.shared)}
	s.restoreAcrossUpgrade(step, false)
	for dir, want := range s.backedUp {
		s.WantFiles(dir, want)
		kept, _ := filepath.Glob(dir + ".swarmdr-old-*")
		if len(kept) != 1 {
			s.Fatalf("the old data of %s is in %v, want one directory", dir, kept)
		}
		s.WantFiles(kept[0], newer[dir])
	}
}

func (s *oldSite) testOnlyLost(step, lost, intact string) {
	s.Empty(lost)
	newer := s.writePage(intact)
	s.restoreAcrossUpgrade(step, true)
	s.WantFiles(lost, s.backedUp[lost])
	s.WantFiles(intact, newer)
}

func (s *oldSite) restoreAcrossUpgrade(step string, wantOnlyLost bool) {
	restore := s.Confirmed("site", "--keep-old")
	s.KillAt(step, e2e.TheCommand, restore...)
	if hold, _ := s.HoldOf("site"); len(hold.Restoring) != 1 || hold.Restoring[0].OnlyLost != wantOnlyLost {
		s.Fatalf("the release has left the hold %+v", hold)
	}
	s.upgrade()
	s.Must(restore...)
	s.WantReleased("site", "m1")
	s.Must("volume", "backup")
}

// TestUpgradeKeepsDoubts has 1fb436d2 record a doubt about each mount. The data then grows again, so that only this
// record shows the loss. Each doubt must last until its own mount is restored from the last good backup.
func TestUpgradeKeepsDoubts(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newOldSite(t)
	s.Empty(s.local)
	s.Empty(s.shared)
	s.Fails("suspect", "volume", "backup")
	s.upgrade()
	s.wantDoubts(2)

	regrown := s.writePage(s.local)
	s.writePage(s.shared)
	s.Fails("suspect", "volume", "backup")
	s.wantDoubts(2)

	s.Fails("suspect", s.Confirmed("site", "--keep-old", "--mount", "/site")...)
	s.WantFiles(s.shared, s.backedUp[s.shared])
	s.WantFiles(s.local, regrown)
	s.Fails("suspect", "volume", "backup")
	s.wantDoubts(1)

	s.Must(s.Confirmed("site", "--keep-old", "--mount", "/data")...)
	s.WantFiles(s.local, s.backedUp[s.local])
	s.Must("volume", "backup")
}

// wantDoubts counts the typed doubts of the newest record.
func (s *oldSite) wantDoubts(count int) {
	s.Helper()
	var list struct{ Backups []volumes.Backup }
	s.Decode(s.Must("volume", "list", "site", "-o", "json"), &list)
	if newest := list.Backups[0]; len(newest.Doubts) != count || !newest.HasOnly(volumes.FilesShrunk) {
		s.Errorf("got the doubts %+v, want %d about shrunk files", newest.Doubts, count)
	}
}
