package logview

import (
	"fmt"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

type stateAnswer struct {
	NodeID  string         `json:"node_id"`
	Index   uint64         `json:"index"`
	Term    uint64         `json:"term"`
	Commit  uint64         `json:"commit"`
	Tail    uint64         `json:"tail"`
	Objects map[string]int `json:"objects"`
	Members []memberAnswer `json:"members"`
}

// WriteSummary writes how many objects of each kind a state has, and its raft
// members.
func WriteSummary(s *terminal.Streams, log *raftlog.Log, state *raftlog.State, format string) error {
	a := stateAnswer{
		log.Self().NodeID, state.Index, state.Term, log.HardState().Commit, tail(log, state), state.Counts(), members(state),
	}
	switch format {
	case "json":
		return terminal.WriteJSON(s.Out, a)
	case "yaml":
		return terminal.WriteYAML(s.Out, a)
	}
	fmt.Fprintf(s.Out, "node %s, index %d, term %d, commit index on disk %d\n", a.NodeID, a.Index, a.Term, a.Commit)
	if a.Tail > 0 {
		fmt.Fprintf(s.Out, "tail: %s beyond the commit index, which may have been acknowledged\n", words.Count(int(a.Tail), "entry", "entries"))
	}
	fmt.Fprintln(s.Out)
	t := terminal.NewTable(s.Out, "KIND", "OBJECTS")
	for _, k := range KindNames() {
		t.Row(k, a.Objects[k])
	}
	t.Row("", "")
	t.Row("RAFT MEMBER", "NODE", "ADDRESS")
	for _, m := range a.Members {
		t.Row(m.RaftID, m.NodeID, m.Addr)
	}
	return t.Flush()
}

// tail returns how many entries of the state lie beyond the commit index on disk.
// Those in a raft snapshot were committed.
func tail(log *raftlog.Log, state *raftlog.State) uint64 {
	committed := max(log.HardState().Commit, log.RaftSnapshot().Index)
	return state.Index - min(state.Index, committed)
}

func members(state *raftlog.State) []memberAnswer {
	out := []memberAnswer{}
	for _, m := range state.Members {
		out = append(out, memberAnswer{RaftID: fmt.Sprintf("%x", m.RaftID), NodeID: m.NodeID, Addr: m.Addr})
	}
	return out
}

type memberAnswer struct {
	RaftID string `json:"raft_id"`
	NodeID string `json:"node_id,omitempty"`
	Addr   string `json:"addr,omitempty"`
}
