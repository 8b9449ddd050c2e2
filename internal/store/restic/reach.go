package restic

import (
	"context"
	"fmt"
	"regexp"
	"time"
)

// reachTimeout is far shorter than the 15 minutes for which restic repeats a request.
const reachTimeout = 45 * time.Second

// missingConfig matches the answers of the right server for a repository that does not exist. It answers 403 in place of
// 404 to keys that may not list the whole bucket.
var missingConfig = regexp.MustCompile(`(?i)key does not exist|repository does not exist|access denied`)

// Reach checks that restic gets an answer from the bucket. It writes nothing, and Path must not have a repository.
func (r Repository) Reach(ctx context.Context) error {
	lastRetry := "no answer"
	r.Retrying = func(message string) { lastRetry = message }

	limited, stop := context.WithTimeout(ctx, reachTimeout)
	defer stop()
	err := r.Probe(limited)
	if limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("restic has not reached the bucket within %s: %s", reachTimeout, lastRetry)
	}
	if err == nil || missingConfig.MatchString(err.Error()) {
		return nil
	}
	return err
}
