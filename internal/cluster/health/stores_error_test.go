package health

import (
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/swarmdr/swarmdr/internal/store/storeio"
)

func TestDescribeUnlisted(t *testing.T) {
	_, refused := net.Dial("tcp", "127.0.0.1:1")
	unlisted := fmt.Errorf("store s3://b: %w", storeio.ListError{URL: "s3://b", Err: refused})

	if got, want := describeUnlisted(errors.Join(unlisted)), "the store s3://b cannot be read: connection refused at 127.0.0.1:1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := describeUnlisted(errors.Join(unlisted, errors.New("another store"))); got != "" {
		t.Errorf("%q hides the other error", got)
	}
}
