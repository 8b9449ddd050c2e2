package swarmgen

import (
	"os"
	"path/filepath"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"
)

// clone writes a second directory of the same manager, with the log as of the swarm's initialization.
func (s *Swarm) clone(t TB, dir string) *Swarm {
	t.Helper()
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.CopyFS(filepath.Join(dir, "certificates"), os.DirFS(filepath.Join(s.Dir, "certificates"))))
	for _, name := range []string{"docker-state.json", "state.json"} {
		data, err := os.ReadFile(filepath.Join(s.Dir, name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	other := &Swarm{Dir: dir, t: t, o: s.o, id: s.id, members: s.members}
	other.openLog()
	for _, e := range s.log {
		other.term = e.Term
		other.entry(e.Type, e.Data)
	}
	other.restore(other.StateAt(other.Index()))
	return other
}

func (s *Swarm) openLog() {
	s.t.Helper()
	metadata, err := s.id.self.Marshal()
	must(s.t, err)
	must(s.t, s.sized(func() error { return s.bootstrap(metadata) }))
	s.store = store.NewMemoryStore(s)
	s.t.Cleanup(s.release)
}

// receive installs a raft snapshot of state at index, as a lagging manager receives it from the
// leader.
func (s *Swarm) receive(state *api.StoreSnapshot, index uint64) {
	s.t.Helper()
	s.writeCommit()
	s.base = index
	snapshot := s.raftSnapshot(state)
	must(s.t, s.sized(func() error { return s.logger.SaveSnapshot(snapshot) }))
	s.commit, s.written = index, index
	s.writeHardState()
}
