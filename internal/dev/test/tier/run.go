package tier

import "os"

// RunVariable has the ID of a run of internal/dev/suite.
const RunVariable = "SWARMDR_TEST_RUN"

// TempPrefix starts the name of a cgroup, or of a directory in /var/tmp or /run. With it, internal/dev/suite finds
// what a killed test has left outside TMPDIR.
func TempPrefix() string {
	if id := os.Getenv(RunVariable); id != "" {
		return "swarmdr-test-" + id + "-"
	}
	return "swarmdr-test-"
}

// OneCase reports whether the tests of make matrix use only their first Docker Engine version, autolock setting and
// method, as in make matrix-only.
func OneCase() bool { return os.Getenv("SWARMDR_ONE_CASE") != "" }
