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

// state survives a restart in a JSON file: without a quorum the API does not list the
// voters.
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

func (m *state) members() health.Members {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.data.restore()
}

func (m *state) fromLog() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.data.Logged
}

func (m *state) setMembers(known health.Members) { m.set(known, false) }

func (m *state) setMembersFromLog(known health.Members) { m.set(known, true) }

func (m *state) set(known health.Members, logged bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.data.savedMembers, m.data.Logged = saveMembers(known), logged
	m.save()
}

func (m *state) drill() *health.Drill {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.data.Drill
}

func (m *state) setDrill(d *health.Drill) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.data.Drill = d
	m.save()
}

// save writes the file only if the data has changed.
func (m *state) save() {
	data, err := json.MarshalIndent(m.data, "", "  ")
	if err == nil && !bytes.Equal(data, m.saved) {
		err = durable.WriteFile(m.path, data, 0o600)
	}
	if m.saveErr.isNew(err) {
		m.log.Error("the state of the agent cannot be saved", "err", err)
	}
	if err == nil {
		m.saved = data
	}
}
