package manual_test

import "github.com/swarmdr/swarmdr/internal/dev/e2e"

// awaitHealthy waits until the reader's host reports a healthy quorum. On a busy host the API may time
// out.
func awaitHealthy(r *e2e.Reader) {
	r.Helper()
	r.WaitFor("the quorum is well", func() bool {
		_, _, code := r.Try(r.Here, "quorum")
		return code == 0
	})
}
