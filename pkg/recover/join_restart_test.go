package recover

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
)

// The survivor's host loses power while another manager joins. The steps that started dockerd are
// done, and it has to start again.
func TestRunRestartsSurvivor(t *testing.T) {
	for name, lose := range map[string]func(*fakeSwarm){
		"it is locked": func(s *fakeSwarm) { s.state = StateLocked },
		"it is down":   func(s *fakeSwarm) { s.down = true },
	} {
		bubble(t, name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			before := s.verified()
			o := s.options(t.TempDir(), PlanOptions{Method: Rebuild})
			token := planned(t, o).Token
			s.hook = func(call string, _ bool) error {
				if strings.HasPrefix(call, "join ") {
					return errFault
				}
				return nil
			}
			if _, err := Run(t.Context(), token, o); err == nil {
				t.Fatal("it did not fail")
			}
			s.hook = nil
			lose(s)
			j, err := Run(t.Context(), token, o)
			if err != nil {
				t.Fatalf("after %v: %v", s.calls, err)
			}
			s.wantRecovered(t, j, before)
		})
	}
}
