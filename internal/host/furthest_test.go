package host

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
)

// A request to a hanging network share ignores its context.
func TestStoreThatHangsIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := make(chan struct{})
		defer close(hang)
		all := []Candidate{{URL: "hangs"}, {URL: "answers"}}
		queryAll(t.Context(), all, func(_ context.Context, c *Candidate) error {
			if c.URL == "hangs" {
				<-hang
			}
			return nil
		})
		if rest := withoutFailed(all); len(rest) != 1 || rest[0].URL != "answers" || !strings.Contains(strings.Join(rest[0].skipped, ""), "did not respond within 20s") {
			t.Errorf("got %+v, want the second store and a warning", rest)
		}
	})
}
