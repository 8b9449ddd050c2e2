package recover

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// prepareDir writes the directory that will replace the survivor's, complete and durable,
// to dst, which must not exist.
func (d *directory) prepareDir(src, dst string) error {
	verified, err := d.verifyFrom(src)
	if err != nil {
		return err
	}
	p := d.plan()
	if p.Situation == Rewound {
		return d.prepareRewind(src, dst, verified)
	}
	c := verified.Contents
	continuesPlan := c.NodeID == p.Evidence.Contents.NodeID && c.Index >= p.Evidence.Contents.Index
	if p.followsLog() && continuesPlan && len(verified.State.Members) == 1 {
		p.Evidence.Contents = c // the sole manager has kept writing since the plan
	}
	planned := p.Evidence.Contents
	if c.Index != planned.Index || c.Term != planned.Term || c.NodeID != p.Evidence.sourceNodeID() {
		return ErrEvidenceChanged
	}
	dir := nodedir.Recovered{
		Source: os.DirFS(src), Proof: verified, Address: p.Address, HostAddrs: p.Evidence.Addrs,
		NewHost: p.Situation == AllLost, DiscardTail: p.DiscardTail,
		Repairs: p.repairs(),
	}
	if p.Evidence.isOtherVoter() {
		dir.NodeID = planned.NodeID
		if hasCertificateOf(p.Evidence.Dir, planned.NodeID) {
			dir.Settings = os.DirFS(p.Evidence.Dir)
		}
	}
	for _, w := range p.Evidence.Demoted {
		dir.Repairs.Demoted = append(dir.Repairs.Demoted, w.NodeID)
	}
	if damage := p.Evidence.Damage; damage != nil {
		dir.Index = damage.Index
		dir.Term = damage.Term
	}
	if p.Method == Rebuild {
		return dir.WriteRebuilt(dst)
	}
	return dir.WriteForced(dst)
}

func inode(path string) (uint64, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, fmt.Errorf("stat %s: %w", path, err)
	}
	return st.Ino, nil
}

// fetch unpacks the snapshot beside the swarm directory, so that an interrupted run can continue
// without the store.
func (d *directory) fetch(ctx context.Context) error {
	dir := d.journal.fetchedDir()
	if _, err := inode(dir); err == nil {
		return nil // CreateDir leaves a complete directory or none
	}
	if d.o.Gather.Snapshot == nil {
		return fmt.Errorf("the plan restores snapshot %s, but the snapshot is %w", d.plan().Evidence.Snapshot.Name, ErrNotSpecified)
	}
	m, opened, err := d.o.Gather.Snapshot.Open(ctx)
	if err != nil {
		return err
	}
	e := d.plan().Evidence
	isSameFile := m.SealedSHA256 == e.Snapshot.SHA256
	isSameLog := m.Contents.Index == e.Contents.Index && m.Contents.Term == e.Contents.Term
	if !isSameFile || !isSameLog {
		return ErrEvidenceChanged
	}
	if err := durable.MkdirAll(filepath.Dir(dir)); err != nil {
		return err
	}
	return opened.Extract(ctx, dir)
}

// removeFetched removes the unpacked snapshot, because it contains all secrets of the swarm.
func (d *directory) removeFetched() error { return durable.Remove(d.journal.fetchedDir()) }
