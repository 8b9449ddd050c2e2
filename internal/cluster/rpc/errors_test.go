package rpc

import (
	"encoding/json"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

func TestFailureKeepsItsKind(t *testing.T) {
	data, err := json.Marshal(failureOf(errkind.NoLog.New("text")))
	require.NoError(t, err)
	var received failure
	require.NoError(t, json.Unmarshal(data, &received))
	if err := received.err(); errkind.Of(err) != errkind.NoLog || err.Error() != "text" {
		t.Errorf("%s has become %v, of the kind %q", data, err, errkind.Of(err))
	}
}
