package backups_test

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestThroughRclone backs up, ships, expires and recovers with an SFTP server behind
// `rclone serve s3`, which does not sort its listings.
func TestThroughRclone(t *testing.T) {
	server := s3test.Rclone(t, "sftp")
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	to, err := url.Parse(server.Endpoint)
	f.Check(err)
	l, err := e2e.ListenIn(f.Node("m1").NetNS(), e2e.GateAddr)
	f.Check(err)
	front := &http.Server{Handler: httputil.NewSingleHostReverseProxy(to)}
	go front.Serve(l)
	t.Cleanup(func() { front.Close() })
	config := f.Node("m1").ConfigFile()
	f.Write(config, fmt.Sprintf("%srecipients: [%s]\nstores: [{url: 'http://%s/%s/swarm', credentials_file: %s}]\n",
		f.Read(config), f.Recipient, e2e.GateAddr, server.Bucket(t), server.CredentialsFile))

	f.On("m1", "store", "check")
	var first, second e2e.Manifest
	f.Decode(f.On("m1", "backup", "--mode", "hot", "-o", "json"), &first)
	bulk(f, 10<<20) // for an upload in parts
	f.Decode(f.On("m1", "backup", "--mode", "hot", "-o", "json"), &second)
	f.WantPrinted("m1", []string{"snapshot", "list"}, first.Name, second.Name)
	f.On("m1", "snapshot", "expire", "--keep-last", "1", "--delete")
	if list := f.On("m1", "snapshot", "list"); strings.Contains(list, first.Name) || !strings.Contains(list, second.Name) {
		t.Errorf("after the expiry:\n%s", list)
	}

	latest := []string{"--snapshot", "latest", "-i", f.Identity()}
	shipper := f.Begin("m1", "ship", "--every", "200ms")
	var secrets []string
	for _, name := range []string{"early", "late"} {
		secrets = append(secrets, f.Secrets("m1", name, 1)...)
		f.WaitFor("the secret is shipped", func() bool {
			out, _, _ := f.Try("m1", append([]string{"log", "state", "secret"}, latest...)...)
			return strings.Contains(out, name+"-0")
		})
	}
	shipper.Killed()
	if deltas, _ := filepath.Glob(filepath.Join(server.Dir, "*/swarm/shipped-log/*")); len(deltas) == 0 {
		t.Error("the SFTP server has no deltas")
	}
	f.On("m1", "snapshot", "expire", "--keep-last", "1", "--delete")

	f.Renew("m1")
	f.Check(os.RemoveAll(filepath.Join(f.Node("m1").Dir(), "swarmdr")))
	f.RunRecovery("m1", f.Plan("m1", latest).Token, latest, nil)
	f.WantSecrets("m1", secrets)
}
