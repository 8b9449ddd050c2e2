package setup

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// The restic is a fake, because a real one fails alone only for a region of AWS.
func TestResticIsBlamedOnlyIfTheBucketWorks(t *testing.T) {
	server := s3test.Fake(t)
	r := &run{restic: restic.Program{Path: "/bin/false", Version: "0.14.0"}}

	err := r.tryRestic(t.Context(), s3test.Open(t, server.Options(server.Bucket(t))))
	if err == nil || !strings.Contains(err.Error(), "access by restic") {
		t.Errorf("got %v for a working bucket, want the failure of restic", err)
	}
	if err := r.tryRestic(t.Context(), s3test.Open(t, server.Options("missing"))); err != nil {
		t.Errorf("got %v for a missing bucket", err)
	}
}
