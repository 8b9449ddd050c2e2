package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

func TestKindSurvivesTheProtocol(t *testing.T) {
	const words = "restic backup: client.PutObject: Bucket quota exceeded"
	for _, want := range []errkind.Kind{"", errkind.KeysRejected} {
		data, err := json.Marshal(Result{Protocol: protocol, Failure: newFailure(fmt.Errorf("%w: %w", ErrUnreadable, want.New(words)))})
		require.NoError(t, err)
		if _, err := ParseResult(data); errkind.Of(err) != want || !errors.Is(err, ErrUnreadable) {
			t.Errorf("%s has the kind %q, want %q and its code", data, errkind.Of(err), want)
		}
	}
}
