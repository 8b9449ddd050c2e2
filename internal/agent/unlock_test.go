package agent

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestCheckBallots(t *testing.T) {
	var (
		off        = ballot{}
		ready      = ballot{vote: rpc.VoteReady}
		locked     = ballot{vote: rpc.VoteNone}
		leaderless = ballot{vote: rpc.VoteNone, running: true}
		serving    = ballot{vote: rpc.VoteMember, running: true}
	)
	for name, c := range map[string]struct {
		others []ballot
		want   error
	}{
		"the only manager":                  {nil, nil},
		"a power cut":                       {[]ballot{ready, ready}, nil},
		"one does not come back":            {[]ballot{ready, off}, nil},
		"one was unlocked before":           {[]ballot{leaderless, off}, nil},
		"the leader outweighs an old list":  {[]ballot{serving, {foreign: true}}, nil},
		"alone":                             {[]ballot{off, off}, noMajorityError{1, 2}},
		"the others wait for an operator":   {[]ballot{locked, locked}, noMajorityError{1, 2}},
		"two of five":                       {[]ballot{ready, off, off, off}, noMajorityError{2, 3}},
		"just replaced":                     {[]ballot{serving, {vote: rpc.VoteRemoved}}, errNotCounted},
		"an old majority during a recovery": {[]ballot{ready, {vote: rpc.VoteRecovering}}, errPeerRecovering},
		"an old majority after a recovery":  {[]ballot{ready, {foreign: true}}, errNotCounted},
		"the recovered one has no agent":    {[]ballot{ready, {running: true}}, errNoVote},
	} {
		if got := checkBallots(c.others); !errors.Is(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestCheckNoRecovery(t *testing.T) {
	const finished = `"finished":"2026-01-01T00:00:00Z"`
	unfinished := func(s recovery.Situation) string { return `{"plan":{"situation":"` + string(s) + `"}}` }
	for _, c := range []struct {
		file, text string
		blocks     bool
	}{
		{"other.json", `{}`, false},
		{"held.json", `{"token":"a"}`, true},
		{"held.json", `{`, true},
		{"recover.json", `{}`, true},
		{"recover.json", unfinished(recovery.QuorumLost), true},
		{"recover.json", unfinished(recovery.AllLost), true},
		{"recover.json", unfinished(recovery.Rewound), true},
		{"recover.json", unfinished(recovery.ManagerBroken), false},
		{"recover.json", unfinished(recovery.StaleNodes), false},
		{"recover.json", `{` + finished + `}`, false},
		{"recover.json", `{` + finished + `,"undo":{}}`, true},
		{"recover.json", `{"undo":{` + finished + `}}`, false},
	} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, c.file), []byte(c.text), 0o600))
		if err := checkNoRecovery(dir); (err != nil) != c.blocks {
			t.Errorf("%s %s: %v", c.file, c.text, err)
		}
	}
}
