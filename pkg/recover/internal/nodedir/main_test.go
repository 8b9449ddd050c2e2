package nodedir

import (
	"os"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
)

func TestMain(m *testing.M) {
	wal.SegmentSizeBytes = 64 << 10 // enough for small logs
	os.Exit(m.Run())
}
