package recovery_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/pki"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRecoverByContext rejoins the lost managers through contexts that docker has created: one over
// SSH, one over TCP with TLS.
func TestRecoverByContext(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockOnly, recoverByContext)
}

func recoverByContext(t *testing.T, c e2e.SwarmCase) {
	m2 := net.IPv4(10, 99, 0, 12)
	ours, foreign := pki.New(t, m2), pki.New(t, m2)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true, Dockerd: tlsDockerd(t, c.Engine, ours)})
	f.Populate("m3")
	acked := f.Secrets("m3", "acked", 3)
	f.Renew("m1", "m2")
	f.Env = append(f.Env, "DOCKER_CONFIG="+filepath.Join(f.Dir, "docker"))
	f.SSHKeys()
	f.StartSSHD("m1")
	putContext(f, "first", fmt.Sprintf("host=ssh://root@%s", f.Node("m1").Address))
	putContext(f, "second", tlsEndpoint(f, "m2", ours))
	putContext(f, "stranger", tlsEndpoint(f, "m2", foreign))
	putContext(f, "nobody", fmt.Sprintf("host=tcp://%s:2376,ca=%s", f.Node("m2").Address, ours.CA))

	f.WantExit(2, `"third": neither a docker host URL nor the name of a docker context`, "m3", "recover", "plan", "--manager", "m2=third")
	wantDenied(f, "stranger", "certificate signed by unknown authority")
	wantDenied(f, "nobody", "certificate") // either side may report the error first

	const flags = " --manager m1=first --manager m2=second"
	var p e2e.PlanJSON
	out, code := f.Shell("m3", "swarmdr recover plan -o json"+flags)
	if code != 0 {
		t.Fatal("no plan")
	}
	f.Decode(out, &p)
	f.Succeed("m3", "swarmdr recover run --confirm "+p.Token+flags)
	f.WantRecovered("m3", acked)
}

// putContext has docker make a context.
func putContext(f *e2e.Fixture, name, endpoint string) {
	f.Helper()
	cmd := exec.Command("docker", "context", "create", name, "--docker", endpoint)
	cmd.Env = append(os.Environ(), f.Env...)
	f.MustRun(cmd)
}

// wantDenied checks that a context with the wrong certificates counts as an unreachable dockerd, and
// that the original error is shown.
func wantDenied(f *e2e.Fixture, name, words string) {
	f.Helper()
	var p struct {
		Evidence struct {
			Managers []struct {
				Error string `json:"error"`
			} `json:"managers"`
		} `json:"evidence"`
	}
	f.Decode(f.On("m3", "recover", "plan", "-o", "json", "--manager", "m2="+name), &p)
	if all := p.Evidence.Managers; len(all) != 1 || !strings.Contains(all[0].Error, words) {
		f.Errorf("by the context %s: %+v, want %q", name, all, words)
	}
}

func tlsEndpoint(f *e2e.Fixture, name string, files pki.Files) string {
	return fmt.Sprintf("host=tcp://%s:2376,ca=%s,cert=%s,key=%s", f.Node(name).Address, files.CA, files.Cert, files.Key)
}

// tlsDockerd returns a wrapper script that makes dockerd listen with TLS as well.
func tlsDockerd(t *testing.T, engine string, files pki.Files) string {
	t.Helper()
	tree, dir := filepath.Dir(filepath.Dir(engine)), t.TempDir()
	script := filepath.Join(dir, "sbin/dockerd")
	for _, err := range []error{
		os.Mkdir(filepath.Join(dir, "sbin"), 0o755),
		os.Symlink(filepath.Join(tree, "bin"), filepath.Join(dir, "bin")),
		os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nexec %s \"$@\" --host tcp://0.0.0.0:2376 --tlsverify --tlscacert %s --tlscert %s --tlskey %s\n",
			engine, files.CA, files.Cert, files.Key), 0o755),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return script
}
