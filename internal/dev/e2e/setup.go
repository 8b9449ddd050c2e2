package e2e

import (
	"regexp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/config"
)

// The hosts of a lab have no systemd, so the tests that call SetUp start the agents themselves.
// TestFirstHalfHour has setup do it.

// SetupJSON has the fields that tests read from the JSON output of `setup`.
type SetupJSON struct {
	Changed            bool
	Identity, Snapshot string
	Recipients         []string
}

// BeforeSetup takes the unlock key out of the configurations.
func (f *Fixture) BeforeSetup() {
	f.Helper()
	for _, name := range f.Managers() {
		path := f.Node(name).ConfigFile()
		f.Write(path, regexp.MustCompile(`(?m)^unlock_key_file: .*\n`).ReplaceAllString(f.Read(path), ""))
	}
}

// SetUp runs `setup --no-agent` on a host and returns the result.
func (f *Fixture) SetUp(node string, flags ...string) (r SetupJSON) {
	f.Helper()
	if slices.Contains(flags, "--new-kit") && !slices.Contains(flags, "--volumes") { // most tests are not about data, or the lab's image
		flags = append(flags, "--volumes", "labels")
	}
	f.Decode(f.On(node, append([]string{"setup", "--no-agent", "-o", "json"}, flags...)...), &r)
	return r
}

// LoadConfig parses a swarmdr configuration file.
func (f *Fixture) LoadConfig(path string) config.Config {
	f.Helper()
	cfg, err := config.Load(path)
	f.Check(err)
	return cfg
}

// AwaitBackupsInStatus waits until `status` on the host has a backup for each of three managers.
func (f *Fixture) AwaitBackupsInStatus(name string) {
	f.Helper()
	f.AwaitStatusOf(name, "the backups of all signers", func(s Status) bool { return s.ManagersWithBackup() == 3 })
}
