package restore

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// addOptions gives the recorded options to the mounts that have none. The request must have its password.
func (s *Step) addOptions(dl *download) (err error) {
	for _, m := range s.mountsWhere(dl.supplies, hasBackup) {
		recorded, found := dl.backup.VolumeOptions[m.Source]
		if !found || len(m.Options) > 0 {
			continue
		}
		m.ByHand = true
		if m.Options, err = recorded.Decrypt(dl.request.Password); err != nil {
			return fmt.Errorf("%s: %w", m.Data, err)
		}
	}
	return nil
}

// keepSurvivingDatabase leaves out the dump if all that it would replace is on disks that have survived.
func (s *Step) keepSurvivingDatabase(attached []workload.Data) {
	needsDump := func(p volumes.Part) bool { return s.loads(p.Data) && !slices.Contains(attached, p.Data) }
	if !s.isDump() || len(attached) == 0 || slices.ContainsFunc(s.Backup.Parts, needsDump) {
		return
	}
	s.skipsDump = true
	s.Isolates = false
	s.unchecked = false
	s.downloads[0].request.Method = workload.Live
}
