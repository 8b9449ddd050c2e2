package restore_test

import (
	"errors"
	"slices"

	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
)

// checkDrillChoices runs the decisions of `drill --volumes` and `drill --services`, which need no restic.
func (m *model) checkDrillChoices(claimed []string) {
	trial := newTrial(m.world)
	chosen := trial.ChosenToVerify()
	for _, c := range chosen {
		if c.Backup == nil && (c.Err == nil || slices.Contains(claimed, c.Service)) {
			m.Errorf("drill --volumes has no backup of %s on %s: %v", c.Service, c.Hostname, c.Err)
		}
	}
	for _, s := range m.Open().Inventory.Model.Services() {
		sample := trial.SampleOf(s)
		isChosen := slices.ContainsFunc(chosen, func(c volumerestore.ToVerify) bool { return c.Backup == sample.Backup })
		switch {
		case sample.Err != nil && slices.Contains(claimed, s.Name):
			m.Errorf("%s is called protected, but drill --services refuses it: %v", s.Name, sample.Err)
		case sample.Err == nil && sample.Backup != nil && !isChosen:
			m.Errorf("drill --services restores %s, but drill --volumes does not", sample.Backup.Name())
		}
	}
}

// checkDrill runs `drill --volumes`, and returns the names of the backups whose files match their hashes. Those need no
// further restore, because record has compared them with the truth.
func (m *model) checkDrill() map[string]bool {
	if m.hasLostObject {
		return nil
	}
	result, err := m.Verify()
	if err != nil && !errors.Is(err, volumerestore.ErrNotRestorable) {
		m.Errorf("drill --volumes: %v", err)
	}
	verified := map[string]bool{}
	for _, v := range result.Backups {
		verified[v.Backup] = v.Error == ""
	}
	for _, b := range m.Backups("") {
		if hasPassed, isTried := verified[b.Name()]; isTried && !hasPassed && !b.Damaged {
			m.Errorf("backup %s fails the drill: %v", b.Name(), err)
		}
	}
	return verified
}
