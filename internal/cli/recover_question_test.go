package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestAnswersBecomeFlags(t *testing.T) {
	t.Setenv("SUDO_USER", "admin")
	allLost := restore.Question{Self: recovery.OldNode{Addr: "10.0.0.1:2377"}}
	quorumLost := restore.Question{HasSurvivor: true, OwnAddress: "10.0.0.1"}
	working := restore.Question{HasSurvivor: true, HasQuorum: true, OwnAddress: "10.0.0.1"}
	for _, test := range []struct {
		question      restore.Question
		answers, want string
	}{
		{allLost, "none\nhere\n", " --fenced m2 --worker w1=ssh://admin@10.0.0.1"},
		{quorumLost, "none\nnone\n", " --manager m2=ssh://admin@10.0.0.1"},
		{quorumLost, "same\nsame\nroot@10.0.0.9\n", " --manager m2=ssh://admin@10.0.0.2 --worker w1=ssh://root@10.0.0.9"},
		{working, "skip\nnone\n", " --worker w1=ssh://admin@10.0.0.1"},
		{working, "10.0.0.8\nskip\n", " --manager m2=ssh://admin@10.0.0.8"},
	} {
		s := &terminal.Streams{In: strings.NewReader(test.answers), Out: io.Discard, Err: io.Discard}
		c := newRecoverPlanCommand(s)
		c.SetContext(t.Context())
		test.question.Nodes = []recovery.OldNode{
			{NodeID: "id-m2", Name: "m2", Manager: true, Addr: "10.0.0.2:2377"},
			{NodeID: "id-w1", Name: "w1"},
		}
		require.NoError(t, newHostDialog(c, s).askHosts(&test.question))
		if got := repeatFlags(c, c); got != test.want {
			t.Errorf("%q gives %q, want %q", test.answers, got, test.want)
		}
	}
}
