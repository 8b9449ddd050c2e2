package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestCheckBallots(t *testing.T) {
	const unlocks = "<nil>"
	var (
		off        = ballot{}
		ready      = ballot{vote: rpc.VoteReady}
		locked     = ballot{vote: rpc.VoteNone}
		leaderless = ballot{vote: rpc.VoteNone, running: true}
		serving    = ballot{vote: rpc.VoteMember, running: true}
	)
	for name, c := range map[string]struct {
		others []ballot
		want   string
	}{
		"the only manager":                  {nil, unlocks},
		"a power cut":                       {[]ballot{ready, ready}, unlocks},
		"one does not come back":            {[]ballot{ready, off}, unlocks},
		"one was unlocked before":           {[]ballot{leaderless, off}, unlocks},
		"the leader outweighs an old list":  {[]ballot{serving, {foreign: true}}, unlocks},
		"alone":                             {[]ballot{off, off}, "1 ready, 2 needed"},
		"the others wait for a person":      {[]ballot{locked, locked}, "1 ready, 2 needed"},
		"two of five":                       {[]ballot{ready, off, off, off}, "2 ready, 3 needed"},
		"just replaced":                     {[]ballot{serving, {vote: rpc.VoteRemoved}}, "does not count it"},
		"an old majority during a recovery": {[]ballot{ready, {vote: rpc.VoteRecovering}}, "recovery"},
		"an old majority after a recovery":  {[]ballot{ready, {foreign: true}}, "does not count it"},
		"the recovered one has no agent":    {[]ballot{ready, {running: true}}, "does not report"},
	} {
		if got := fmt.Sprint(checkBallots(c.others)); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestCheckNoRecovery(t *testing.T) {
	const finished = `"finished":"2026-01-01T00:00:00Z"`
	for _, c := range []struct {
		file, text string
		blocks     bool
	}{
		{"other.json", `{}`, false},
		{"held.json", `{"token":"a"}`, true},
		{"held.json", `{`, true},
		{"recover.json", `{}`, true},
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
