package agent

import (
	"bytes"
	"cmp"
	"encoding/json"
	"log/slog"
	"sync"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// state is saved in a JSON file across restarts, because the API does not list the voters without a
// quorum.
type state struct {
	path string
	log  *slog.Logger

	mu      sync.Mutex
	data    stateFile
	saved   []byte
	saveErr errorLatch
}

type stateFile struct {
	savedMembers
	// Logged is true if the voters came from the log and not from the API.
	Logged bool          `json:"logged,omitempty"`
	Drill  *health.Drill `json:"drill,omitempty"`
}

type savedMembers struct {
	Self   string       `json:"self"`
	Voters []savedVoter `json:"voters"`
}

// savedVoter holds the fields that cannot change without a quorum.
type savedVoter struct {
	ID           string            `json:"id"`
	Hostname     string            `json:"hostname"`
	Addr         string            `json:"addr"`
	Labels       map[string]string `json:"labels,omitempty"`
	Availability string            `json:"availability,omitempty"`
	Engine       string            `json:"engine,omitempty"`
}

func saveMembers(known health.Members) savedMembers {
	saved := savedMembers{Self: known.Self}
	for _, v := range known.Voters {
		saved.Voters = append(saved.Voters, savedVoter{v.ID, v.Hostname, v.Addr, v.Labels, v.Availability, v.Engine})
	}
	return saved
}

func (s savedMembers) restore() health.Members {
	known := health.Members{Self: s.Self}
	for _, v := range s.Voters {
		known.Voters = append(known.Voters, quorum.Voter{
			ID: v.ID, Hostname: v.Hostname, Addr: v.Addr, Labels: v.Labels, Availability: v.Availability, Engine: v.Engine,
		})
	}
	return known
}

// loadState starts empty if the file is missing or damaged. The first check fills it again.
func loadState(path string, log *slog.Logger) *state {
	data, err := durable.ReadJSON[stateFile](path, "state")
	if err != nil {
		log.Warn("the saved state of the agent is lost", "err", err)
	}
	return &state{path: path, log: log, data: *cmp.Or(data, &stateFile{})}
}

func (s *state) members() health.Members {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data.restore()
}

func (s *state) fromLog() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data.Logged
}

func (s *state) setMembers(known health.Members) { s.set(known, false) }

func (s *state) setMembersFromLog(known health.Members) { s.set(known, true) }

func (s *state) set(known health.Members, logged bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data.savedMembers = saveMembers(known)
	s.data.Logged = logged
	s.save()
}

func (s *state) drill() *health.Drill {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data.Drill
}

func (s *state) setDrill(d *health.Drill) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data.Drill = d
	s.save()
}

// save writes the file only if the data has changed.
func (s *state) save() {
	data, err := json.MarshalIndent(s.data, "", "  ")
	if err == nil && !bytes.Equal(data, s.saved) {
		err = durable.WriteFile(s.path, data, 0o600)
	}
	if s.saveErr.isNew(err) {
		s.log.Error("the state of the agent cannot be saved", "err", err)
	}
	if err == nil {
		s.saved = data
	}
}
