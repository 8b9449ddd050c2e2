package recover

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestPromote(t *testing.T) {
	bubble(t, "by name", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = []Node{{ID: "id-w", Hostname: "w1"}}
		s.after(20*time.Second, func() { s.joined[0].Ready = true })
		begin := time.Now()
		for range 2 {
			if err := r.joiner.promote(t.Context(), "w1"); err != nil {
				t.Error(err)
			}
		}
		if got := strings.Join(s.calls, ","); got != "promote id-w" || time.Since(begin) < 20*time.Second {
			t.Errorf("calls %s after %v", got, time.Since(begin))
		}
	})
	bubble(t, "the managers have moved", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = []Node{{ID: "id-w", Hostname: "w1", Ready: true}}
		r.journal.Plan.Address = "10.98.0.3:2377"
		messages := ""
		r.o.Progress = func(text string) { messages += text }
		if err := r.joiner.promote(t.Context(), "w1"); err != nil || !strings.Contains(messages, "swarmdr recover worker --managers 10.98.0.3:2377") {
			t.Errorf("reported %q, %v", messages, err)
		}
	})
	bubble(t, "gone", func(t *testing.T) {
		r, _, _ := rejoinCase(t)
		if err := r.joiner.promote(t.Context(), "w1"); err == nil || errors.Is(err, ErrTimeout) {
			t.Errorf("got %v", err)
		}
	})
	bubble(t, "reinstalled", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = []Node{{ID: "id-dead", Hostname: "w1", Down: true}, {ID: "id-w", Hostname: "w1", Ready: true}}
		if err := r.joiner.promote(t.Context(), "w1"); err != nil {
			t.Error(err)
		}
		if got := strings.Join(s.calls, ","); got != "promote id-w" {
			t.Errorf("calls %s", got)
		}
	})
	bubble(t, "two of that name", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = []Node{{ID: "id-1", Hostname: "w1", Ready: true}, {ID: "id-2", Hostname: "w1", Ready: true}}
		if err := r.joiner.promote(t.Context(), "w1"); err == nil || errors.Is(err, ErrTimeout) || len(s.calls) > 0 {
			t.Errorf("got %v, calls %v", err, s.calls)
		}
		if err := r.joiner.promote(t.Context(), "id-2"); err != nil {
			t.Errorf("by id: %v", err)
		}
	})
}

// A joined manager reboots while a worker is promoted. Without that manager there is no
// quorum.
func TestPromoteUnlocksTheOthers(t *testing.T) {
	bubble(t, "booted", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		s.joined = []Node{{ID: "id-w", Hostname: "w1", Ready: true}}
		m1.asVoter("new-m1")
		r.journal.Plan.Steps = []Step{{Kind: StepRejoin, Target: "m1"}}
		r.journal.Done = []Done{{Step: 0}}
		s.hook = func(call string, after bool) error {
			switch {
			case call == "promote id-w" && after:
				s.state, m1.state = StatePending, StateLocked
			case call == "unlock m1" && after:
				s.state = StateActive
			}
			return nil
		}
		if err := r.joiner.promote(t.Context(), "w1"); err != nil {
			t.Error(err)
		}
		if got := strings.Join(s.calls, ","); got != "promote id-w,unlock m1" {
			t.Errorf("calls %s", got)
		}
	})
}

// A worker was promoted and its manager is unavailable, but its node is ready.
func TestPromoteAgain(t *testing.T) {
	bubble(t, "absent", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		m1.asVoter("new-m1")
		s.joined = append(s.joined, Node{ID: "id-w", Hostname: "w1", Ready: true, Manager: true, Voter: true})
		w1 := &s.joined[1]
		s.hook = func(call string, after bool) error {
			if strings.HasPrefix(call, "demote") && after {
				w1.Manager, w1.Voter = false, false
			}
			return nil
		}
		p := promotion{name: "w1"}
		for _, step := range []struct {
			after time.Duration
			calls string
		}{
			{0, ""}, {stuckTimeout, ""}, {time.Second, "demote "}, // its name is in no log
			{time.Second, "demote "}, {repromoteDelay, "demote ,promote id-w"},
		} {
			time.Sleep(step.after)
			nodes, err := r.view.nodes(t.Context())
			require.NoError(t, err)
			if _, err := r.joiner.continuePromotion(t.Context(), &p, nodes); err != nil {
				t.Error(err)
			}
			if got := strings.Join(s.calls, ","); got != step.calls {
				t.Fatalf("calls %q, want %q", got, step.calls)
			}
		}
	})
	for _, c := range []struct {
		name     string
		nodes    []Node
		messages string
	}{
		{"its host is down", []Node{{ID: "m1", Voter: true, Reachable: true}, {ID: "id-w", Hostname: "w1", Down: true, Manager: true, Voter: true}}, "if it is locked"},
		{"the others are no majority without it", []Node{{ID: "m1", Voter: true, Reachable: true}, {ID: "m2", Voter: true},
			{ID: "id-w", Hostname: "w1", Ready: true, Manager: true, Voter: true}}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var messages []string
			r := newRun(RunOptions{Progress: func(text string) { messages = append(messages, text) }}, &Journal{})
			p := promotion{name: "w1", since: time.Now().Add(-time.Hour), ready: c.nodes[len(c.nodes)-1].Ready}
			for range 2 {
				if done, err := r.joiner.continuePromotion(t.Context(), &p, c.nodes); done || err != nil {
					t.Errorf("%v, %v", done, err)
				}
			}
			if text := strings.Join(messages, "\n"); len(messages) > 1 || !strings.Contains(text, c.messages) || c.messages == "" && text != "" {
				t.Errorf("reported %q", text)
			}
		})
	}
}

// The worker is named by its node ID, and for a moment the swarm lists it under a manager's name.
func TestPromotedUnderAnotherName(t *testing.T) {
	e := Evidence{Workers: []Worker{{NodeID: "id-w", Hostname: "w1"}}}
	r := newRun(RunOptions{Progress: func(string) {}}, &Journal{Plan: Plan{Evidence: e}})
	p := promotion{name: "w1", found: time.Now()}
	nodes := []Node{{ID: "id-w", Hostname: "m2", Manager: true, Ready: true}}
	if done, err := r.joiner.continuePromotion(t.Context(), &p, nodes); done || err != nil {
		t.Errorf("%v, %v", done, err)
	}
}

// fullUntil accepts no writes until the given time, like a swarm of two while the second
// manager receives the log.
type fullUntil struct {
	*fakeSwarm
	then time.Time
}

func (s fullUntil) WriteProof(ctx context.Context) (string, error) {
	if time.Now().Before(s.then) {
		return "", errors.New("no quorum yet")
	}
	return s.fakeSwarm.WriteProof(ctx)
}

func TestPromotedParticipates(t *testing.T) {
	bubble(t, "once a write is accepted", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = []Node{{ID: "id-w", Hostname: "w1", Ready: true}}
		then := time.Now().Add(40 * time.Second)
		r.o.Gather.Survivor = fullUntil{s, then}
		if err := r.joiner.promote(t.Context(), "w1"); err != nil || time.Now().Before(then) {
			t.Errorf("%v, %s too early", err, time.Until(then))
		}
	})
	bubble(t, "it is counted", func(t *testing.T) {
		r, s := healthyCase(t, "")
		r.journal.Plan.Steps = append(r.journal.Plan.Steps, Step{Kind: StepPromote, Target: "w1"})
		s.joined = append(s.joined, Node{ID: "id-w", Hostname: "w1", Manager: true, Ready: true})
		if err := r.verifier.verify(t.Context()); !errors.Is(err, ErrTimeout) || !strings.Contains(err.Error(), "on w1") {
			t.Errorf("without w1: %v", err)
		}
		w1 := &s.joined[len(s.joined)-1]
		w1.Voter, w1.Reachable = true, true
		if err := r.verifier.verify(t.Context()); err != nil {
			t.Errorf("with w1: %v", err)
		}
	})
}

// A worker that joined after the target point in time of a rewind does not exist in the rewound swarm.
func TestRefusePromotionAfterRewind(t *testing.T) {
	e := &Evidence{Workers: []Worker{{NodeID: "id-1", Hostname: "w1"}, {NodeID: "id-2", Hostname: "w2"}}}
	e.Rewind = &Rewind{Index: 7, Changes: Changes{Lost: []ObjectRef{{ID: "id-1", Name: "w1"}}}}
	if err := e.refusePromotion("w1"); !errors.Is(err, ErrUnknownWorker) || !strings.Contains(err.Error(), "index 7") {
		t.Errorf("got %v", err)
	}
	if err := e.refusePromotion("w2"); err != nil {
		t.Errorf("one of before: %v", err)
	}
}
