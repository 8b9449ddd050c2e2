package cli

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// diagnosed adds the diagnosis for a question on m1. Only the named nodes answer.
func diagnosed(q restore.Question, running ...string) *restore.Question {
	self := reach.Node{ID: "id-m1", Role: reach.Voter, Link: reach.LinkUp, HasMoved: q.OldAddress != ""}
	if q.HasQuorum {
		self.Answer = reach.HasLeader
	}
	f := reach.Facts{Self: self.ID, Nodes: []reach.Node{self, {ID: "id-m3", Role: reach.Voter, Link: reach.LinkDown}}}
	for _, old := range q.Nodes {
		n := reach.Node{ID: old.NodeID, Name: old.Name, Link: reach.LinkDown}
		if old.Manager {
			n.Role = reach.Voter
		}
		if slices.Contains(running, old.Name) {
			n.Answer = reach.NeedsKey
		}
		f.Nodes = append(f.Nodes, n)
	}
	q.Diagnosis = reach.Diagnose(f)
	return &q
}

func TestEnterKeepsWhatMayRun(t *testing.T) {
	t.Setenv("SUDO_USER", "admin")
	nodes := []recovery.OldNode{{NodeID: "id-m2", Name: "m2", Manager: true, Addr: "10.0.0.2:2377"}}
	quorumLost := restore.Question{HasSurvivor: true, OwnAddress: "10.0.0.1", Nodes: nodes}
	working := restore.Question{HasSurvivor: true, HasQuorum: true, OwnAddress: "10.0.0.1", Nodes: nodes}
	for _, test := range []struct {
		question    *restore.Question
		shows, want string
	}{
		{diagnosed(working), "Host [skip, it stays as it is]", ""},
		{diagnosed(working, "m2"), "Host [skip, it stays as it is]", ""},
		{diagnosed(quorumLost, "m2"), "Host [same, it rejoins with its data]", " --manager m2=ssh://admin@10.0.0.2"},
		{diagnosed(quorumLost), "Host [none, its data moves to this host]", " --manager m2=ssh://admin@10.0.0.1"},
	} {
		var screen strings.Builder
		s := &terminal.Streams{In: strings.NewReader("\n"), Out: io.Discard, Err: &screen}
		c := newRecoverPlanCommand(s)
		c.SetContext(t.Context())
		require.NoError(t, newHostDialog(c, s).askHosts(test.question))
		if got := repeatFlags(c, c); got != test.want || !strings.Contains(screen.String(), test.shows) {
			t.Errorf("Enter gives %q, want %q, after:\n%s", got, test.want, &screen)
		}
	}
}

func TestPrintedCommandReplacesNoNodeThatMayReturn(t *testing.T) {
	q := diagnosed(restore.Question{HasSurvivor: true, HasQuorum: true, Nodes: []recovery.OldNode{
		{NodeID: "id-m2", Name: "m2", Manager: true, Addr: "10.0.0.2:2377"},
		{NodeID: "id-w1", Name: "w1"},
	}}, "m2")
	got := formatQuestion(&terminal.Streams{}, q.WithoutReturning(), "", false)
	if strings.Contains(got, "--manager") || !strings.Contains(got, "--worker") {
		t.Errorf("got:\n%s", got)
	}
}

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
		require.NoError(t, newHostDialog(c, s).askHosts(diagnosed(test.question)))
		if got := repeatFlags(c, c); got != test.want {
			t.Errorf("%q gives %q, want %q", test.answers, got, test.want)
		}
	}
}

// Without a quorum, nobody can tell whether the worker runs or was installed again.
func TestPromptDoesNotClaimThatAWorkerRuns(t *testing.T) {
	var screen strings.Builder
	s := &terminal.Streams{In: strings.NewReader("\n"), Out: io.Discard, Err: &screen}
	c := newRecoverPlanCommand(s)
	c.SetContext(t.Context())
	q := diagnosed(restore.Question{HasSurvivor: true, OwnAddress: "10.0.0.1", Nodes: []recovery.OldNode{{NodeID: "id-w1", Name: "w1"}}})
	require.NoError(t, newHostDialog(c, s).askHosts(q))
	if !strings.Contains(screen.String(), "Host [none, only if it still runs]") {
		t.Errorf("got:\n%s", &screen)
	}
}

// Each row answers for m2 and w1, and then for the nodes that are asked for again.
func TestFailedHostIsAskedAgain(t *testing.T) {
	t.Setenv("SUDO_USER", "admin")
	const m2, w1 = " --manager m2=ssh://admin@", " --worker w1=ssh://admin@"
	for name, test := range map[string]struct {
		refusal error
		// The first plans, as many as failures, find that m2 is not ready.
		failures             int
		answers, want, shows string
	}{
		"corrected":   {restore.ErrHostsNotReady, 1, "typo\nb\na\n", m2 + "a" + w1 + "b", "Host [typo]"},
		"repaired":    {recovery.ErrManagerUnreachable, 2, "a\nb\n\n\n", m2 + "a" + w1 + "b", "Host [a]"},
		"given up":    {restore.ErrHostsNotReady, 1, "a\nb\n\"skip\"\n", w1 + "b", ""},
		"shared":      {restore.ErrHostsNotReady, 1, "typo\ntypo\na\na\n", m2 + "a" + w1 + "a", ""},
		"other swarm": {recovery.ErrOtherSwarm, 1, "a\ntypo\n\nb\n", m2 + "a" + w1 + "b", ""},
		"late":        {nil, 9, "typo\nb\na\n\n", m2 + "a" + w1 + "b", ""},
		"malformed":   {nil, 0, "ssh a\na\nb\n", m2 + "a" + w1 + "b", "cannot be used for m2"},
	} {
		t.Run(name, func(t *testing.T) {
			var screen strings.Builder
			s := &terminal.Streams{In: strings.NewReader(test.answers), Out: io.Discard, Err: &screen}
			c := newRecoverPlanCommand(s)
			c.SetContext(t.Context())
			d := newHostDialog(c, s)
			nodes := []recovery.OldNode{{NodeID: "id-m2", Name: "m2", Manager: true}, {NodeID: "id-w1", Name: "w1"}}
			require.NoError(t, d.askHosts(diagnosed(restore.Question{HasSurvivor: true, HasQuorum: true, OwnAddress: "10.0.0.1", Nodes: nodes})))
			_, err := d.planUntilReady(func() (restore.Report, error) {
				r := restore.Report{Plan: &recovery.Plan{Token: "token"}}
				if test.failures == 0 {
					return r, nil
				}
				test.failures--
				r.Unready = []string{"m2"}
				return r, test.refusal
			})
			require.NoError(t, err)
			if got := repeatFlags(c, c); got != test.want || d.in.Buffered() > 0 || !strings.Contains(screen.String(), test.shows) {
				t.Errorf("the flags are %q, want %q, after:\n%s", got, test.want, &screen)
			}
		})
	}
}

func TestRunEndsWithCleanup(t *testing.T) {
	j := readRecovery(t, "run-complete").Journal
	j.Plan.SudoRules = []string{"ssh://admin@m2"}
	j.Problems = []recovery.Problem{{Service: "db"}}
	var screen strings.Builder
	require.NoError(t, printJournal(&terminal.Streams{Out: &screen}, j, "", journalFormat{}))
	for _, want := range []string{"left to do, remove the recovery kit /root/kit.txt", "On ssh://admin@m2,", "sudo rm /etc/sudoers.d/swarmdr"} {
		if !strings.Contains(screen.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &screen)
		}
	}
}

func TestOnlyServerIsNotAskedAboutOtherNodes(t *testing.T) {
	var screen strings.Builder
	s := &terminal.Streams{In: strings.NewReader("10.0.9.1\n"), Out: io.Discard, Err: &screen}
	c := newRecoverPlanCommand(s)
	c.SetContext(t.Context())
	self := recovery.OldNode{NodeID: "id-vps", Name: "vps", Manager: true}
	q := &restore.Question{Self: self, Nodes: []recovery.OldNode{self}, NeedsAddress: true, NeedsFence: true}
	require.NoError(t, newHostDialog(c, s).askHosts(q))
	for _, text := range []string{screen.String(), formatQuestion(s, q, "", false)} {
		if !strings.Contains(text, "the address of this server") || strings.Contains(text, "node") {
			t.Errorf("got:\n%s", text)
		}
	}
}
