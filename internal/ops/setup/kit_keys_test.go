package setup

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/s3"
)

// The server is a fake, because it must accept the old key and the new one.
func TestReplacedKeyOutdatesTheKit(t *testing.T) {
	for name, keys := range map[string][]byte{"key": s3.CredentialsFile("second", "new"), "secret": s3.CredentialsFile("first", "new")} {
		t.Run(name, func(t *testing.T) {
			server := s3test.Fake(t)
			all := newFakeSwarm(t, 2)
			first := Answers{Stores: []string{"s3://" + server.Bucket(t) + "/prod"}, Endpoint: server.Endpoint, Credentials: s3.CredentialsFile("first", "old")}
			path := all[0].mustSetUp(Options{Answers: first}).Kit
			setUpAll := func(a Answers, isOutdated bool) {
				t.Helper()
				for _, m := range all {
					m.mustSetUp(Options{Answers: a})
					if m.kitState().Outdated != isOutdated || strings.Contains(strings.Join(m.steps, " "), "kit alone") == isOutdated {
						t.Errorf("%s: state %+v after %q", m.name, m.kitState(), m.steps)
					}
				}
			}
			setUpAll(Answers{}, false)
			// m1 sees a peer with the old key, as each manager does if all are set up at once.
			setUpAll(Answers{Credentials: keys}, true)
			setUpAll(Answers{}, true)

			old, err := host.ReadKit(host.KitOptions{File: path})
			require.NoError(t, err)
			all[0].before["reload"] = func() error { return errFault } // do not wait for the agent
			all[0].mustCreateKit(KitOptions{NewKit: NewKit{Path: path + "2"}, Old: old})
			setUpAll(Answers{}, false)

			// A manager may have a key of its own while another has the kit's.
			all[1].mustSetUp(Options{Answers: Answers{Credentials: s3.CredentialsFile("own", "own")}})
			all[1].mustSetUp(Options{})
			if state := all[1].kitState(); state.Outdated || !state.Unchecked {
				t.Errorf("with its own key: %+v", state)
			}
		})
	}
}
