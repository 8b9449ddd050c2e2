package restic

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/relay"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// fullStoreTimeout lets a small upload outlast a large one that fills the store for a moment. restic itself would
// repeat the upload for up to 15 minutes.
const fullStoreTimeout = 15 * time.Second

// watchRetries reads restic's error output. It reports each repeated request, and stops a backup whose store stays full.
func (r *Repository) watchRetries(c call, via *relay.Relay, stop context.CancelCauseFunc) *lineWriter {
	var fullSince time.Time
	return &lineWriter{handle: func(line []byte) {
		if !bytes.Contains(line, []byte("retrying after")) {
			return
		}
		message := explain(string(line), via)
		if r.Retrying != nil {
			r.Retrying(message)
		}

		if c.args[0] != "backup" || r.kindOf(string(line), via) != errkind.StoreFull {
			return
		}
		if fullSince.IsZero() {
			fullSince = time.Now()
		}
		if time.Since(fullSince) >= fullStoreTimeout {
			stop(r.failure(c, fmt.Errorf("restic backup: %s", message), string(line), via))
		}
	}}
}
