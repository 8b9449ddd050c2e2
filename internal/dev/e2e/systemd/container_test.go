package systemd_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// here runs a command on this machine.
func here(t *testing.T, args ...string) {
	t.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// testContainer builds the image with the host's dockerd, and runs the commands that the image's
// comments list as supported.
func (h packageHost) testContainer(t *testing.T, dist string) {
	h.must(t, "mkdir", "-p", "/root/dist/linux/amd64")
	for _, name := range []string{"licenses.txt", "linux/amd64/swarmdr"} {
		copyFile(t, filepath.Join(dist, name), h.path(filepath.Join("/root/dist", name)))
	}
	copyFile(t, "../../packaging/Containerfile", h.path("/root/Containerfile"))
	if out, err := h.run("docker", "build", "--quiet", "--tag", "swarmdr",
		"--build-arg", "TARGETPLATFORM=linux/amd64", "--file", "/root/Containerfile", "/root/dist"); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	offline := []string{
		"--network", "none", "--read-only", "--tmpfs", "/var/lib/swarmdr/state",
		"--volume", "/var/lib/docker/swarm:/var/lib/docker/swarm:ro",
		"--volume", "/var/lib/swarmdr/snapshots:/var/lib/swarmdr/snapshots:ro",
		"--volume", "/root/identity.txt:/identity.txt:ro",
	}
	dir := "--dir=/var/lib/docker/swarm"
	h.contain(t, offline, "swarmdr v1.2.3", "version")
	h.contain(t, offline, "verdict: good", "log", "verify", dir)
	h.contain(t, offline, "manager", "log", "state", "node", dir)
	h.contain(t, offline, " kB", "snapshot", "list")
	h.contain(t, offline, "", "snapshot", "verify", "latest", "--identity", "/identity.txt")
	h.contain(t, offline, "Would remove 0 snapshots and 0 orphaned objects, and keep 1 snapshot", "snapshot", "expire", "--keep-last", "1")
	engine := []string{
		"--network", "host", "--volume", "/var/run/docker.sock:/var/run/docker.sock",
		"--volume", "/var/lib/docker/swarm:/var/lib/docker/swarm:ro",
		"--volume", "/etc/swarmdr:/etc/swarmdr:ro", "--volume", "/var/lib/swarmdr:/var/lib/swarmdr",
	}
	h.contain(t, engine, "a single manager", "quorum", "-o", "json")
	h.contain(t, engine, "", "backup", "--mode", "hot")
}

func (h packageHost) contain(t *testing.T, options []string, says string, args ...string) {
	t.Helper()
	all := append(append([]string{"docker", "run", "--rm"}, options...), "swarmdr")
	out, err := h.run(append(all, args...)...)
	if err != nil && args[0] != "quorum" || !strings.Contains(out, says) { // a single manager is a warning
		t.Errorf("%s in a container: %v\n%s", strings.Join(args, " "), err, out)
	}
	t.Logf("%s:\n%.500s", args, out)
}
