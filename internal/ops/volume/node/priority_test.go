package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestResticsFitTheMemory(t *testing.T) {
	prefix, count := t.TempDir()+"/slot", maxRestics(1<<30)
	first, err := takeSlot(t.Context(), prefix, count)
	require.NoError(t, err)
	second, err := takeSlot(t.Context(), prefix, count)
	require.NoError(t, err)
	defer second.Close()
	short, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := takeSlot(short, prefix, count); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a third process on a host with 1 GiB gets %v", err)
	}
	first.Close()
	third, err := takeSlot(t.Context(), prefix, count)
	require.NoError(t, err)
	third.Close()
}
