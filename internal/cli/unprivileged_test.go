package cli_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// asNobody runs in private mount and network namespaces. Its arguments are the test binary, a socket, the directories that
// only root may read, and a command line. The recorded swarm and the store are read-only.
const asNobody = `for dir in /etc /run /var/lib; do mount -t tmpfs -o mode=755 tmpfs $dir; done
mkdir /run/work
cp -r ../../testfixtures/swarm/28.5.2-autolock/* ../../testfixtures/deltas/* /run/work
cd /run/work
chown -R 65534 .
chmod -R a-w swarm store
touch swarmdr /run/docker.sock
mount --bind "$0" swarmdr
mount --bind "$1" /run/docker.sock
for dir in $2; do mkdir -m 700 $dir; done
echo "trusted_signers: ['$(cat signing.pub)']" >own.yaml
exec setpriv --reuid 65534 --regid 65534 --clear-groups env -i ./swarmdr $3`

// A listener stands in for dockerd, because the kernel refuses the connection.
func TestCommandsAsNobody(t *testing.T) {
	labtest.Need(t)
	self, err := os.Executable()
	require.NoError(t, err)
	socket := filepath.Join(t.TempDir(), "docker.sock")
	listener, err := net.Listen("unix", socket)
	require.NoError(t, err)
	defer listener.Close()
	require.NoError(t, os.Chmod(socket, 0o600))
	const (
		setUp  = "/etc/swarmdr /var/lib/swarmdr"
		store  = " --store file:///run/work/store"
		verify = "snapshot verify latest -i identity.txt" + store
		dir    = " --dir swarm --unlock-key-file unlock.key"
	)
	for _, c := range []struct {
		private, line string
		code          int
		want          string
	}{
		{"", verify, 0, ""},
		{"", "log rewind --to 20 --out rewound" + dir, 0, ""},
		{"", "status", 3, "as root"},
		{"", "snapshot drain", 1, "as root"},
		{"", "volume list", 2, "only root"},
		{setUp, verify, 0, "trusted_signers, do not apply"},
		{setUp, verify + " --config own.yaml", 0, "only trusted_signers applies"},
		{setUp, verify + " --config /etc/swarmdr/config.yaml", 2, "as root"},
		{setUp, "key check" + dir, 0, "not compared"},
		{setUp, "log diff swarm swarm --unlock-key-file unlock.key", 0, ""},
		{setUp, "snapshot list", 2, "as root"},
		{setUp, "snapshot expire --keep-last 1" + store, 2, "as root"},
	} {
		cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "--net", "sh", "-ec", asNobody, self, socket, c.private, c.line)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != c.code || !strings.Contains(string(out), c.want) {
			t.Errorf("%s, with %q private: %v\n%s", c.line, c.private, err, out)
		}
	}
}
