package data_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// nasMounts are hard mounts. Their caches are short, so that they block as soon as the server stops.
const nasMounts = `127.0.0.1:/srv/v3 /nfs/v3 nfs vers=3,actimeo=1
127.0.0.1:/srv/v4 /nfs/v4 nfs vers=4.2,actimeo=1,x-systemd.automount
127.0.0.1:/srv/store /nfs/store nfs vers=4.2,actimeo=1,x-systemd.automount
`

const (
	describeNAS = "{ describe v3/app v4/app volume; getfacl -pn /srv/v3/app/db/rows /srv/v4/app/db/rows; }"
	localRows   = "/var/lib/docker/volumes/local1/_data/rows"
	// emulatedAgent allows for the first check of an agent, which can take minutes in QEMU on a busy machine.
	emulatedAgent = "[Service]\nTimeoutStartSec=10min\nWatchdogSec=10min\n"
)

// TestGuestNAS has a service and the first store on an NFS server, and another service and the second store on the local disk.
// Each subtest can run alone.
func TestGuestNAS(t *testing.T) {
	if os.Getenv(e2e.GuestVariable) == "" {
		t.Skip("`make guest` runs it")
	}
	t.Setenv(tier.Variable, tier.E2E.String())
	debian, current := nodetest.FastRestic(t), nodetest.CurrentRestic(t)
	require.WriteFile(t, "/etc/fstab", nasMounts)
	require.WriteFile(t, "/etc/systemd/system/swarmdr.service.d/emulation.conf", emulatedAgent)
	inGuest(t, "cp "+e2e.Exe+" "+current+" /usr/local/bin && systemctl --version | head -1",
		"for dir in v3 v4 volume store; do mkdir /srv/$dir && echo /srv/$dir '127.0.0.1(rw,async,no_subtree_check,no_root_squash)'; done >/etc/exports",
		"fill /srv/v3/app 999:999 && fill /srv/v4/app 70:71 && fill /srv/volume 1000:50 && setfacl -m u:33:rw /srv/v?/app/db/rows",
		`printf '[nfsd]\ngrace-time=10\nlease-time=10\n' >>/etc/nfs.conf && systemctl daemon-reload && systemctl start dbus docker nfs-server`,
		"systemctl start nfs-v3.mount nfs-v4.automount nfs-store.automount",
		"ip address add 10.99.0.11/32 dev lo && docker swarm init --advertise-addr 10.99.0.11 >/dev/null",
		`tar -ch /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*\.so[^ ]*') | docker import - 127.0.0.1/shell`,
		"service app --mount type=bind,src=/nfs/v3/app,dst=/v3 --mount type=bind,src=/nfs/v4/app,dst=/v4 "+
			`--mount 'src=files,dst=/volume,volume-opt=type=nfs,volume-opt=device=:/srv/volume,"volume-opt=o=addr=127.0.0.1,nfsvers=4.2,actimeo=1"'`,
		"service local --mount src=local{{.Task.Slot}},dst=/data && seq 5000 >"+localRows,
		"echo generic+"+startWebhook(t, "/root/messages")+" >urls",
		"swarmdr setup --no-agent --volumes all --store file:///nfs/store/swarm --store file:///var/second --new-kit kit.txt --notify-urls-file urls",
		`sed -i 's/^agent:$/agent:\n  interval: 1m/' /etc/swarmdr/config.yaml`,
		"swarmdr volume policy --share /nfs/v3 --share /nfs/v4 --share files --exclude image:127.0.0.1/shell")
	t.Run("current restic", func(t *testing.T) { restoreAndRecoverNAS(t, current) })
	t.Run("Debian restic", func(t *testing.T) { restoreAndRecoverNAS(t, debian) })
	t.Run("outage", stopNAS)
	t.Run("idle automount", func(t *testing.T) {
		inGuest(t, "swarmdr setup",
			"systemctl stop swarmdr && systemctl stop nfs-store.mount && systemctl stop nfs-server",
			"systemctl start swarmdr",
			"systemctl start nfs-server && await 300 swarmdr agent run hot")
	})
}

func restoreAndRecoverNAS(t *testing.T, restic string) {
	const rows = "/srv/v3/app/db/rows /srv/v4/app/db/rows /srv/volume/db/rows"
	inGuest(t, "cp "+restic+" /usr/local/bin && restic version",
		"date | tee -a "+rows+" && "+describeNAS+" | tee want",
		"swarmdr volume backup && swarmdr backup --mode hot",
		"echo damaged | tee "+rows+" && chown 0:0 "+rows+" && setfacl -b "+rows,
		"restore app --keep-old",
		describeNAS+" | diff want -",
		"docker swarm leave --force && await 120 docker volume rm --force files local1 && find /srv/v3 /srv/v4 /srv/volume -mindepth 1 -delete",
		"swarmdr recover plan --no-setup --kit kit.txt 2>&1 | tee plan",
		"swarmdr recover run --no-setup --kit kit.txt $(grep -oE -m1 -- '--confirm [a-z0-9]+' plan)",
		describeNAS+" | diff want - && seq 5000 | cmp - "+localRows)
}

// stopNAS takes over ten minutes, which is the delay of a warning.
func stopNAS(t *testing.T) {
	const blocked = "'the mount /nfs/store does not answer'"
	defer inGuest(t, "systemctl start nfs-server; cat messages; journalctl --unit swarmdr --output cat --lines 40")
	inGuest(t, "swarmdr setup && swarmdr volume backup",
		"systemctl stop nfs-server && await 60 blocks /nfs/store/swarm",
		"systemctl restart swarmdr",
		"refuses "+blocked+" timeout -s KILL 300 swarmdr status",
		"seq 6000 >"+localRows+" && refuses "+blocked+" timeout -s KILL 600 swarmdr volume backup local",
		"swarmdr volume restore local --kit kit.txt --store file:///var/second --target copy && seq 6000 | cmp - $(find copy -name rows | grep . || echo none)",
		"await 1500 grep "+blocked+" messages",
		"! grep -i 'resolved.*stores can be read' messages && systemctl start nfs-server",
		"await 900 grep -i 'resolved.*stores can be read' messages",
		"await 300 swarmdr agent run hot", // its own retry may be running
		"[ $(grep -vi resolved messages | grep -c /nfs/store) = 1 ] && [ $(grep -ci 'resolved.*stores can be read' messages) = 1 ]",
		"! grep -viE 'resolved|/nfs/store|disk is slow' messages", // the emulated disk is slow
		"systemctl show --property NRestarts swarmdr | grep -x NRestarts=0")
}

// startWebhook returns a URL, and writes one line for each message to a file.
func startWebhook(t *testing.T, path string) string {
	file, err := os.Create(path)
	require.NoError(t, err)
	t.Cleanup(func() { file.Close() })
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			fmt.Fprintln(file, strings.TrimSpace(string(body)))
		}
	}))
	t.Cleanup(server.Close)
	return server.URL + "/hook?template=json"
}
