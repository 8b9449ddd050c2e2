package health

import (
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
)

func TestDescribeUnlisted(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, l.Close())
	_, refused := net.Dial("tcp", l.Addr().String())
	unlisted := fmt.Errorf("store s3://b: %w", storeio.ListError{URL: "s3://b", Err: refused})

	if got, want := describeUnlisted(errors.Join(unlisted)), "the store s3://b cannot be read: connection refused at "+l.Addr().String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := describeUnlisted(errors.Join(unlisted, errors.New("another store"))); got != "" {
		t.Errorf("%q hides the other error", got)
	}
}
