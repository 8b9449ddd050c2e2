package manual_test

import (
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestOpeningCommands runs the commands with which the shorter pages of the guide begin, on a manager that is set up.
func TestOpeningCommands(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 1}, "m1")
	r.SetUp("m1", "--store", r.Store(), "--new-kit", filepath.Join(r.Dir, "kit.txt"))
	r.Config = r.Node("m1").ConfigFile()
	urls := filepath.Join(r.Dir, "urls")
	r.Write(urls, r.NewMailbox("m1", "127.0.0.1").URL()+"\n")
	r.Words["/root/notify-urls"] = urls
	r.Words["swarmdr setup"] = "swarmdr setup --no-agent" // a lab has no systemd
	r.Follow(e2e.ClaimedBy(t, "TestOpeningCommands"))
}
