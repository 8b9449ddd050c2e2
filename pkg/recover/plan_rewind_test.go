package recover

import (
	"errors"
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// After a rewind that was interrupted with the leader stopped, the others have no leader, and their
// dockerd processes do not answer for a while.
func TestRewindReachesManagersThatHang(t *testing.T) {
	e := &Evidence{
		Peers:    []Peer{{NodeID: "n2", Hostname: "m2", Alive: true}},
		Managers: []Manager{{Name: "m2", NodeID: "n2", Error: "no answer", hangs: true}},
	}
	if err := e.refuseUnreached(); err != nil {
		t.Errorf("it hangs: %v", err)
	}
	e.Managers[0].hangs = false
	if err := e.refuseUnreached(); !errors.Is(err, ErrManagersRunning) {
		t.Errorf("it is not reached: %v", err)
	}
}

// A token may be confirmed after an update of swarmdr. The token of a rewind digests the
// names of these types too, so they must not change.
func TestRewindTokenOutlivesUpdates(t *testing.T) {
	const want = `recover.Changes{Back:[]recover.ObjectRef{recover.ObjectRef{Kind:"secret", ID:"id", Name:"name"}}, ` +
		`Lost:[]recover.ObjectRef(nil), Reverted:[]recover.ObjectRef(nil)}`
	if got := fmt.Sprintf("%#v", Changes{Back: []ObjectRef{{raftlog.KindSecret, "id", "name"}}}); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
