package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// PostgresTask has the flags, image and command of a PostgreSQL service. Its %s is the volume's name.
const PostgresTask = "--mount src=%s,dst=/var/lib/postgresql/data --network back --endpoint-mode dnsrr --env POSTGRES_DB=app --env LISTEN=0.0.0.0 swarmdr/postgres:1 /entrypoint"

// CreateWith is like CreateBare, but adds the labels and sets the stop signal to SIGKILL.
func (v *VolumeRig) CreateWith(name string, labels map[string]string, flags string) {
	v.Helper()
	for key, value := range labels {
		flags = "--label " + sanitize.ShellWord(key+"="+value) + " " + flags
	}
	v.CreateBare(name, "--stop-signal KILL "+flags)
}

// ImportImage passes the arguments to postgres-image.sh.
func (v *VolumeRig) ImportImage(name string, args ...string) {
	tier.NeedCommands(v.T, "mmdebstrap")
	script := exec.Command(Root+"/testfixtures/postgres-image.sh", args...)
	script.Stderr = os.Stderr
	archive, err := script.Output()
	v.Check(err)
	v.Succeed("m1", "docker import "+strings.TrimSpace(string(archive))+" "+name)
}

// InTask runs a script in the container of a service on m1.
func (v *VolumeRig) InTask(service, flags, script string) (string, int) {
	return v.Shell("m1", fmt.Sprintf(`docker exec %s "$(docker ps -q --filter label=com.docker.swarm.service.name=%s)" sh -c '%s'`, flags, service, strings.ReplaceAll(script, "'", `'\''`)))
}

// AwaitInTask repeats a script until it succeeds, and returns its output.
func (v *VolumeRig) AwaitInTask(service, script string) string {
	v.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(300 * time.Millisecond) {
		out, code := v.InTask(service, "", script)
		if code == 0 {
			return out
		}
		if time.Now().After(deadline) {
			v.Fatalf("in %s: %s\n%s", service, script, out)
		}
	}
}
