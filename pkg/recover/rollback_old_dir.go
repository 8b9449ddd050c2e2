package recover

import (
	"errors"
	"fmt"
	"os"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// ErrOldLost is returned by Rollback if the old directory is gone or incomplete. Nothing
// was changed then.
var ErrOldLost = errors.New("the old swarm directory is missing or has changed")

// oldDir returns where the old directory is while the new one is in its place.
func (j *Journal) oldDir() string {
	if pathExists(j.Aside) {
		return j.Aside
	}
	return j.newDir()
}

// checkOldDir refuses an old directory with which dockerd would be another node, or would have a
// shorter log than before. It needs no key.
func (j *Journal) checkOldDir() error {
	swapped, err := j.inPlace()
	if err != nil || !swapped {
		return err
	}
	old := j.oldDir()
	if !pathExists(old) {
		return fmt.Errorf("%w: %s does not exist", ErrOldLost, j.Aside)
	}
	if err := j.verifyOld(old); err != nil {
		return fmt.Errorf("%w: %s: %v", ErrOldLost, old, err)
	}
	return nil
}

func (j *Journal) verifyOld(dir string) error {
	e := &j.Plan.Evidence
	if e.Snapshot != nil {
		return e.Snapshot.verifyLocal(dir)
	}
	want := Position{NodeID: e.Contents.NodeID, Term: e.Contents.Term, Index: e.Contents.Index}
	if e.Damage != nil {
		want.Damage = e.Damage.What
	}
	if err := want.verifyIn(dir); err != nil {
		return err
	}
	leaf, err := nodedir.ReadLeaf(os.DirFS(dir))
	if err != nil {
		return err
	}
	if id := leaf.Subject.CommonName; id != want.NodeID {
		return fmt.Errorf("its certificate belongs to node %s", id)
	}
	file, err := textfile.ReadFS(os.DirFS(dir), nodecert.KeyFile)
	if err != nil {
		return err
	}
	_, err = unlock.InspectNodeKey(file)
	return err
}

// verifyLocal checks the directory that a new host had before the recovery, which is usually empty.
func (f *Fetched) verifyLocal(dir string) error {
	if f.Local != nil {
		return f.Local.verifyIn(dir)
	}
	_, err := os.ReadDir(dir)
	return err
}

// verifyIn checks that a directory contains this log, or a longer one of the same node.
func (p Position) verifyIn(dir string) error {
	now, err := ReadPosition(dir)
	if err != nil {
		return err
	}
	if now.NodeID != p.NodeID {
		return fmt.Errorf("it belongs to node %s", now.NodeID)
	}
	if now.Damage != "" && p.Damage == "" {
		return errors.New(now.Damage)
	}
	if now.Term < p.Term || (now.Term == p.Term && now.Index < p.Index) {
		return fmt.Errorf("its log ends at index %d (term %d), but ended at index %d (term %d) before the recovery", now.Index, now.Term, p.Index, p.Term)
	}
	return nil
}
