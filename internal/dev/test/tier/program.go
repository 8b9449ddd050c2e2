package tier

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Program returns the path of a program that make setup unpacks unless it is installed.
func Program(t testing.TB, name string) string {
	t.Helper()
	Need(t, Quick)
	dir := cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers")
	if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
		return path
	}
	NeedCommands(t, name)
	return name
}
