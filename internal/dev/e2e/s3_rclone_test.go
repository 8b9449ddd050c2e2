package e2e

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestThroughRclone backs up, ships, expires and recovers with an SFTP server behind
// `rclone serve s3`, which does not sort its listings.
func TestThroughRclone(t *testing.T) {
	server := s3test.Rclone(t, "sftp")
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	to, err := url.Parse(server.Endpoint)
	f.check(err)
	l, err := listenIn(f.node("m1").NetNS(), gateAddr)
	f.check(err)
	front := &http.Server{Handler: httputil.NewSingleHostReverseProxy(to)}
	go front.Serve(l)
	t.Cleanup(func() { front.Close() })
	config := f.node("m1").ConfigFile()
	f.write(config, fmt.Sprintf("%srecipients: [%s]\nstores: [{url: 'http://%s/%s/swarm', credentials_file: %s}]\n",
		f.read(config), f.recipient, gateAddr, server.Bucket(t), server.CredentialsFile))

	f.on("m1", "store", "check")
	var first, second manifest
	f.decode(f.on("m1", "backup", "--mode", "hot", "-o", "json"), &first)
	f.bulk(10 << 20) // for an upload in parts
	f.decode(f.on("m1", "backup", "--mode", "hot", "-o", "json"), &second)
	f.wantPrinted("m1", []string{"snapshot", "list"}, first.Name, second.Name)
	f.on("m1", "snapshot", "expire", "--keep-last", "1", "--delete")
	if list := f.on("m1", "snapshot", "list"); strings.Contains(list, first.Name) || !strings.Contains(list, second.Name) {
		t.Errorf("after the expiry:\n%s", list)
	}

	latest := []string{"--snapshot", "latest", "-i", f.identity()}
	shipper := f.begin("m1", "ship", "--every", "200ms")
	var secrets []string
	for _, name := range []string{"early", "late"} {
		secrets = append(secrets, f.secrets("m1", name, 1)...)
		f.waitFor("the secret is shipped", func() bool {
			out, _, _ := f.try("m1", append([]string{"log", "state", "secret"}, latest...)...)
			return strings.Contains(out, name+"-0")
		})
	}
	shipper.killed()
	if deltas, _ := filepath.Glob(filepath.Join(server.Dir, "*/swarm/shipped-log/*")); len(deltas) == 0 {
		t.Error("the SFTP server has no deltas")
	}
	f.on("m1", "snapshot", "expire", "--keep-last", "1", "--delete")

	f.renew("m1")
	f.check(os.RemoveAll(filepath.Join(f.node("m1").Dir(), "swarmdr")))
	f.runRecovery("m1", f.plan("m1", latest).Token, latest, nil)
	f.wantSecrets("m1", secrets)
}
