package engine_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/pki"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// TestHostIsCompleted opens no connection.
func TestHostIsCompleted(t *testing.T) {
	for host, want := range map[string]string{
		"tcp://m1":      "tcp://m1:2375",
		"tcp://m1:":     "tcp://m1:2375",
		"tcp://[::1]:":  "tcp://[::1]:2375",
		"m1":            "tcp://m1:2375",
		"m1:2376\r":     "tcp://m1:2376",
		"tcp://:2376":   "tcp://localhost:2376",
		"ssh://root@m1": "ssh://root@m1",
		"unix://":       engine.DefaultHost,
		"":              engine.DefaultHost,
	} {
		if got := connect(t, host, engine.Options{FromContext: true}).Host(); got != want {
			t.Errorf("%q: got %s, want %s", host, got, want)
		}
	}
}

// TestTLSEnvironment: with the same variables, swarmdr reaches a real dockerd exactly when docker's
// own client does.
func TestTLSEnvironment(t *testing.T) {
	tier.Need(t, tier.E2E)
	files, addr := pki.New(t), freeAddr(t)
	startDockerd(t, "--host", "tcp://"+addr, "--tlsverify", "--tlscacert", files.CA, "--tlscert", files.Cert, "--tlskey", files.Key)
	dirs := strings.NewReplacer("GOOD", filepath.Dir(files.CA), "FOREIGN", filepath.Dir(pki.New(t).CA), "EMPTY", t.TempDir())
	for variables, want := range map[string]bool{
		"TLS_VERIFY=1 CERT_PATH=GOOD":    true,
		"TLS_VERIFY=0 CERT_PATH=GOOD":    true,
		"TLS_VERIFY=1 CONFIG=GOOD":       true,
		"TLS=1 CERT_PATH=GOOD":           true,
		"CERT_PATH=GOOD":                 false,
		"TLS_VERIFY=1 CERT_PATH=FOREIGN": false,
		"TLS_VERIFY=1":                   false,
	} {
		t.Run(variables, func(t *testing.T) {
			for _, entry := range strings.Fields("TLS= TLS_VERIFY= CERT_PATH= CONTEXT= CONFIG=EMPTY HOST=" + addr + " " + variables) {
				name, value, _ := strings.Cut(entry, "=")
				t.Setenv("DOCKER_"+name, dirs.Replace(value))
			}
			if out, err := exec.CommandContext(longContext(t), "docker", "ps").CombinedOutput(); (err == nil) != want {
				t.Errorf("docker: %v: %s", err, out)
			}
			c, err := engine.Connect(addr, engine.Options{})
			if err == nil {
				defer c.Close()
				_, err = c.Status(longContext(t))
			}
			if (err == nil) != want {
				t.Errorf("swarmdr: %v", err)
			}
			wantStatus(t, connect(t, addr, engine.Options{FromContext: true}), false)
		})
	}
}
