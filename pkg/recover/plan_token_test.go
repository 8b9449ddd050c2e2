package recover

import (
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

func TestTokenIsForOneHost(t *testing.T) {
	for situation, setUp := range map[string]func(*testing.T) (*fakeSwarm, RunOptions){
		"quorum-lost": func(t *testing.T) (*fakeSwarm, RunOptions) {
			s := newFakeSwarm(t, fixture.Autolock)
			return s, s.options(t.TempDir(), PlanOptions{})
		},
		"all-lost": func(t *testing.T) (*fakeSwarm, RunOptions) {
			s, _, source := lostCase(t)
			return s, s.lostOptions(t.TempDir(), source, PlanOptions{})
		},
	} {
		bubble(t, situation, func(t *testing.T) {
			s, o := setUp(t)
			nowhere := planned(t, o)
			o.Gather.Host = "there"
			foreign := planned(t, o)
			o.Gather.Host = "here"
			for _, p := range []*Plan{foreign, nowhere} {
				if _, err := Run(t.Context(), p.Token, o); !errors.Is(err, ErrEvidenceChanged) || len(s.calls) > 0 {
					t.Fatalf("%v after %v", err, s.calls)
				}
			}
		})
	}
}

// The digest includes the names of Changes and ObjectRef and of their fields. Renaming one
// would invalidate the token of a rewind that an earlier release began.
func TestTokenOfARewindIsStable(t *testing.T) {
	changes := Changes{Back: []ObjectRef{{Kind: raftlog.KindSecret, ID: "id", Name: "name"}}}
	if got := token(&Plan{Evidence: Evidence{Rewind: &Rewind{Changes: changes}}}); got != "4ojviapzmz" {
		t.Errorf("the token changed to %s", got)
	}
}

func TestTokenOfARewindIsForOneHost(t *testing.T) {
	on := func(host string) string { return token(&Plan{Evidence: Evidence{Rewind: &Rewind{}, host: host}}) }
	if on("here") == on("there") {
		t.Error("the same token on two hosts")
	}
}
