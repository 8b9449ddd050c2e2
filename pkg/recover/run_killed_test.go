package recover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// killed is the error that simulates a kill of the process: after it Run does nothing more.
type killed struct{}

// runKilled runs until the n-th kill point before or after an effect, and reports whether the run got
// that far.
func runKilled(s *fakeSwarm, n int, run func() error) (wasKilled bool, err error) {
	point := 0
	s.hook = func(string, bool) error {
		point++
		if point == n {
			panic(killed{})
		}
		return nil
	}
	defer func() {
		s.hook = nil
		if cause := recover(); cause != nil {
			if _, ok := cause.(killed); !ok {
				panic(cause)
			}
			wasKilled = true
		}
	}()
	return false, run()
}

// progress makes the beginning of each step a kill point.
func (s *fakeSwarm) progress(text string) {
	if s.hook != nil && strings.HasPrefix(text, "[") {
		_ = s.hook(text, true) // a kill panics
	}
}

// stride is the distance between two points at which the run is killed.
func stride() int {
	if tier.Now() < tier.E2E {
		return 9
	}
	return 1
}

// killedAnywhere kills a recovery before and after each of its effects and steps,
// continues it, and checks the result. There must be at least that many effects.
func killedAnywhere(t *testing.T, minCalls int, begin func(t *testing.T) (s *fakeSwarm, o RunOptions, end func(*Journal))) {
	t.Helper()
	for n, reached := 1, true; reached; n += stride() {
		reached = false
		bubble(t, fmt.Sprint(n), func(t *testing.T) {
			s, o, end := begin(t)
			o.Progress = s.progress
			token := planned(t, o).Token
			var err error
			reached, err = runKilled(s, n, func() error {
				_, err := Run(t.Context(), token, o)
				return err
			})
			if err != nil || !reached && n <= minCalls {
				t.Fatalf("killed %v: %v", reached, err)
			}
			j, err := Run(t.Context(), token, o)
			if err != nil {
				t.Fatalf("after %v: %v", s.calls, err)
			}
			end(j)
		})
	}
}

// The next run continues, repeats nothing, skips nothing, and ends as if nothing had
// happened.
func TestRunKilledAnywhere(t *testing.T) {
	for _, name := range []string{"force-new-cluster", "rebuild discard"} {
		t.Run(name, func(t *testing.T) {
			killedAnywhere(t, 20, func(t *testing.T) (*fakeSwarm, RunOptions, func(*Journal)) {
				s := newFakeSwarm(t, fixture.Autolock)
				before := s.verified()
				return s, s.options(t.TempDir(), methods()[name]), func(j *Journal) {
					s.wantRecovered(t, j, before)
					wantOnce(t, s)
				}
			})
		})
	}
}

var errFault = errors.New("fault")

// After an error at any effect, dockerd runs and nothing is changed, or the next run continues.
func TestRunFailsAnywhere(t *testing.T) {
	for _, name := range []string{"force-new-cluster", "readdress"} {
		plan := methods()[name]
		for n := 1; ; n += stride() {
			reached := false
			bubble(t, fmt.Sprintf("%s/%d", name, n), func(t *testing.T) {
				s := newFakeSwarm(t, fixture.Autolock)
				before := s.verified()
				o := s.options(t.TempDir(), plan)
				token := planned(t, o).Token
				point := 0
				s.hook = func(string, bool) error {
					point++
					if point == n {
						reached = true
						return errFault
					}
					return nil
				}
				_, err := Run(t.Context(), token, o)
				if reached && !errors.Is(err, errFault) || !reached && err != nil {
					t.Fatalf("got %v", err)
				}
				if reached && !swapped(s) {
					s.wantRolledBack(t, o)
				}
				j, err := Run(t.Context(), token, o)
				if err != nil {
					t.Fatalf("after %v: %v", s.calls, err)
				}
				s.wantRecovered(t, j, before)
			})
			if !reached {
				break
			}
		}
	}
}

func swapped(s *fakeSwarm) bool {
	_, err := os.Stat(s.swarm.Dir + "/" + nodedir.SettingsFile)
	aside, globErr := filepath.Glob(s.swarm.Dir + ".swarmdr-old-*")
	return err != nil || globErr != nil || len(aside) > 0
}

// A manager whose log was read for the plan has left the swarm before the run continues.
func TestRunContinuesWithoutTheOthers(t *testing.T) {
	bubble(t, "left", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		before := s.verified()
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		s.hook = failOn("join m1")
		if _, err := Run(t.Context(), token, o); !errors.Is(err, errFault) {
			t.Fatalf("got %v", err)
		}
		s.hook = nil
		o.Gather.Others = func() ([]Position, error) { return nil, errFault }
		j, err := Run(t.Context(), token, o)
		require.NoError(t, err)
		s.wantRecovered(t, j, before)
	})
}
