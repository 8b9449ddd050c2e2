package setup

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
)

func TestWorkerOnAServerThatHidesMissingKeys(t *testing.T) {
	server := s3test.Fake(t)
	bucket := server.Bucket(t)
	store := s3test.Open(t, s3test.HideMissing(t, server).Options(bucket))
	r := &run{}
	r.Progress = func(string, string) {}
	r.result.Prefix = "volume-data/c/w1/"
	require.NoError(t, r.tryPrefix(t.Context(), store))
}
