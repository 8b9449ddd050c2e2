package engine_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// The dockerd is a fake, because a real one deadlocks only if the pause hits the start of a health check.
func TestUnpauseDoesNotInspectAPausedContainer(t *testing.T) {
	for name, c := range map[string]struct {
		list     string
		isPaused bool
		want     []string
	}{
		"paused":          {`[{"Id": "c"}]`, true, []string{"list", "unpause"}},
		"pause under way": {`[]`, true, []string{"list", "inspect", "unpause"}},
		"running":         {`[]`, false, []string{"list", "inspect"}},
	} {
		t.Run(name, func(t *testing.T) {
			requests := make(chan string, 10)
			client := serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
				switch {
				case path.Base(r.URL.Path) == "unpause":
					requests <- "unpause"
				case path.Base(path.Dir(r.URL.Path)) == "containers":
					requests <- "list"
					fmt.Fprint(w, c.list)
				default:
					requests <- "inspect"
					fmt.Fprintf(w, `{"State": {"Paused": %t}}`, c.isPaused)
				}
			})
			require.NoError(t, client.Unpause(t.Context(), "c"))
			var got []string
			for len(requests) > 0 {
				got = append(got, <-requests)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("the requests are %q, want %q", got, c.want)
			}
		})
	}
}
