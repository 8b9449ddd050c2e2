package nodedir

import (
	"bytes"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Recovered is a directory with which a manager becomes the only voter of its swarm.
type Recovered struct {
	// Source is the old directory. Proof holds its log and keys.
	Source fs.FS
	Proof  *snapshot.VerifiedDir
	// NodeID, if set, is another voter of the log that the manager becomes. Settings, if set,
	// is the directory with that voter's own settings. Both are for WriteRebuilt only.
	NodeID   string
	Settings fs.FS
	// Address is the manager's address from now on.
	Address string
	// HostAddrs are the addresses of its host, if they are known.
	HostAddrs []netip.Addr
	// NewHost leaves out the record of tasks: the old containers are not on this host.
	NewHost bool
	// DiscardTail drops the entries beyond the commit index on disk.
	DiscardTail bool
	Repairs     swarmstate.Repairs
	// Index and Term are the highest values in any record of a damaged log, otherwise 0. The new log
	// starts after them, so that no new entry is older than a version that a node or a key file has
	// recorded.
	Index, Term uint64
}

// WriteForced writes the directory for dockerd's own force-new-cluster, complete and durable, to dst,
// which must not exist. The log stays. The node key is written without the unlock key, because dockerd
// refuses a locked manager.
func (r Recovered) WriteForced(dst string) error { return r.create(dst, r.fillForced) }

// WriteRebuilt writes the directory with a new log whose only member is the manager,
// complete and durable, to dst, which must not exist. The key file stays locked.
func (r Recovered) WriteRebuilt(dst string) error { return r.create(dst, r.fillRebuilt) }

func (r Recovered) create(dst string, fill func(dst string) error) error {
	if err := os.Mkdir(dst, 0o700); err != nil {
		return err
	}
	if err := fill(dst); err != nil {
		return err
	}
	if err := renewExpired(dst, r.Proof); err != nil {
		return err
	}
	return durable.SyncTree(dst)
}

// fillForced leaves out docker-state.json and state.json: without them dockerd starts inactive and
// dials no old peer.
func (r Recovered) fillForced(dst string) error {
	if err := copyTree(r.Source, dst, r.without(SettingsFile, RemotesFile)...); err != nil {
		return err
	}
	if err := r.repairLog(dst); err != nil {
		return err
	}
	if err := r.appendRepairs(dst); err != nil {
		return err
	}
	if !r.Proof.NodeKey.Locked() {
		return nil
	}
	open, err := r.Proof.NodeKey.Strip()
	if err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(dst, nodecert.KeyFile), open, 0o600)
}

func (r Recovered) without(names ...string) []string {
	if r.NewHost {
		names = append(names, "worker")
	}
	return names
}

// repairLog truncates a record that is half written, and so was never acknowledged: some Docker
// versions do not start with it. dockerd's force-new-cluster drops all entries beyond the commit index
// on disk, so a tail that is kept has to be committed first.
func (r Recovered) repairLog(dst string) error {
	if r.DiscardTail {
		return raftlog.Repair(dst)
	}
	return raftlog.KeepTail(dst)
}

// keptState returns the state that the swarm continues with.
func (r Recovered) keptState() (*raftlog.State, error) {
	if r.DiscardTail {
		return r.Proof.Log.State(raftlog.StateOptions{CommittedOnly: true})
	}
	return r.Proof.State, nil
}

// appendRepairs appends the repairs to the log of the copy. They replace a discarded tail, because
// appending them after the tail would commit it.
func (r Recovered) appendRepairs(dst string) error {
	state, err := r.keptState()
	if err != nil || r.Proof.Log.Unencrypted() {
		return err
	}
	changes, err := r.Repairs.Actions(state, state.Index+1)
	keys := r.Proof.NodeKey.DEKs()
	for first := true; err == nil && len(changes) > 0; first = false {
		n := fitInEntry(changes)
		if first && r.DiscardTail && state.Index != r.Proof.Log.LastIndex() {
			err = r.replaceTail(dst, state.Index, changes[:n])
		} else {
			err = raftlog.Amend(dst, keys, keys, changes[:n])
		}
		changes = changes[n:]
	}
	return err
}

// fitInEntry returns how many changes go into the next entry. Managers accept messages of up to
// 4 MB from each other (swarmkit raft/transport/peer.go, GRPCMaxMsgSize).
func fitInEntry(changes []raftlog.Action) (n int) {
	for size := 0; n < len(changes) && size < 1<<20; n++ {
		size += len(changes[n].Object.Raw())
	}
	return n
}

func (r Recovered) replaceTail(dst string, last uint64, changes []raftlog.Action) error {
	log := r.Proof.Log
	var segment bytes.Buffer
	if err := log.WriteLastSegment(&segment, r.Proof.NodeKey.DEKs(), last, changes); err != nil {
		return err
	}
	names := log.Segments()
	return durable.WriteFile(filepath.Join(dst, names[len(names)-1]), segment.Bytes(), 0o600)
}

func (r Recovered) fillRebuilt(dst string) error {
	if err := copyTree(r.Source, dst, r.without(SettingsFile, RemotesFile, "raft")...); err != nil {
		return err
	}
	state, err := r.keptState()
	if err != nil {
		return err
	}
	self := r.Proof.Log.Self()
	settings := r.Source
	settingsAddr := self.Addr
	if r.NodeID != "" {
		if self, err = r.becomeOtherVoter(dst, state); err != nil {
			return err
		}
		r.Repairs.Rekey = r.NodeID
	}
	if r.Settings != nil {
		settings = r.Settings
		settingsAddr = self.Addr
	}
	if err := r.Repairs.Apply(state); err != nil {
		return err
	}
	rebuilt := *state
	rebuilt.Index = max(state.Index, r.Index)
	rebuilt.HighestTerm = max(state.HighestTerm, r.Term)
	self.Addr = r.Address
	if err := raftlog.WriteRebuilt(dst, &rebuilt, self, r.Proof.NodeKey.DEKs()); err != nil {
		return err
	}
	return copySettings(settings, dst, settingsAddr, r.Address, r.HostAddrs...)
}

// WriteSingleVoter writes the directory of a manager to dst with itself as the only member,
// and replaces whatever is in dst.
func WriteSingleVoter(src, dst string, p *snapshot.VerifiedDir) error {
	if err := durable.Remove(dst); err != nil {
		return err
	}
	if err := os.Mkdir(dst, 0o700); err != nil {
		return err
	}
	if err := copyTree(os.DirFS(src), dst, RemotesFile, "raft"); err != nil {
		return err
	}
	if err := raftlog.WriteRebuilt(dst, p.State, p.Log.Self(), p.NodeKey.DEKs()); err != nil {
		return err
	}
	return durable.SyncTree(dst)
}
