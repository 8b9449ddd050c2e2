package restic

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/relay"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// fullStoreTimeout lets a small upload outlast a large one that fills the store for a moment. restic itself would
// repeat the upload for up to 15 minutes.
const fullStoreTimeout = 15 * time.Second

// watchRetries reads restic's error output. It reports each repeated request, and stops a backup that keeps lacking space.
func (r *Repository) watchRetries(c call, via *relay.Relay, stop context.CancelCauseFunc) *lineWriter {
	fullSince := map[string]time.Time{} // by request, so that one which has succeeded in the end no longer counts
	return &lineWriter{handle: func(line []byte) {
		if !bytes.Contains(line, []byte("retrying after")) {
			return
		}
		message := explain(string(line), via)
		if r.Retrying != nil {
			r.Retrying(message)
		}

		lasting := []errkind.Kind{errkind.StoreFull, errkind.DiskFull, errkind.CapReached}
		if c.args[0] != "backup" || !slices.Contains(lasting, r.kindOf(string(line), via)) {
			return
		}
		request, _, _ := strings.Cut(string(line), " returned error")
		if fullSince[request].IsZero() {
			fullSince[request] = time.Now()
		}
		if time.Since(fullSince[request]) >= fullStoreTimeout {
			stop(r.failure(c, fmt.Errorf("restic backup: %s", message), string(line), via))
		}
	}}
}
