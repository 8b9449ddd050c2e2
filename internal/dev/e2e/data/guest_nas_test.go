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
	localRows   = "/var/lib/docker/volumes/local/_data/rows"
	setupDropIn = "/etc/systemd/system/swarmdr.service.d/setup.conf"
)

// TestGuestNAS has a service and the first store on an NFS server, and another service and the second store on the local disk.
// Each subtest can run alone.
func TestGuestNAS(t *testing.T) {
	if os.Getenv(e2e.GuestVariable) == "" {
		t.Skip("`make guest` runs it")
	}
	t.Setenv(tier.Variable, tier.E2E.String())
	debian, current := nodetest.FastRestic(t), nodetest.CurrentRestic(t)
	require.NoError(t, os.WriteFile("/etc/fstab", []byte(nasMounts), 0o600))
	inGuest(t, "cp "+e2e.Exe+" "+current+" /usr/local/bin && systemctl --version | head -1",
		"for dir in v3 v4 volume store; do mkdir /srv/$dir && echo /srv/$dir '127.0.0.1(rw,async,no_subtree_check,no_root_squash)'; done >/etc/exports",
		"fill /srv/v3/app 999:999 && fill /srv/v4/app 70:71 && fill /srv/volume 1000:50 && setfacl -m u:33:rw /srv/v?/app/db/rows",
		`printf '[nfsd]\ngrace-time=10\nlease-time=10\n' >>/etc/nfs.conf && systemctl daemon-reload && systemctl start dbus docker nfs-server`,
		"systemctl start nfs-v3.mount nfs-v4.automount nfs-store.automount",
		"ip address add 10.99.0.11/32 dev lo && docker swarm init --advertise-addr 10.99.0.11 >/dev/null",
		`tar -ch /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*\.so[^ ]*') | docker import - 127.0.0.1/shell`,
		"service app --mount type=bind,src=/nfs/v3/app,dst=/v3 --mount type=bind,src=/nfs/v4/app,dst=/v4 "+
			`--mount 'src=files,dst=/volume,volume-opt=type=nfs,volume-opt=device=:/srv/volume,"volume-opt=o=addr=127.0.0.1,nfsvers=4.2,actimeo=1"'`,
		"service local --mount src=local,dst=/data && seq 5000 >"+localRows,
		"echo generic+"+startWebhook(t, "/root/messages")+" >urls",
		"swarmdr setup --no-agent --volumes all --store file:///nfs/store/swarm --store file:///var/second --new-kit kit.txt --notify-urls-file urls",
		"swarmdr volume policy --share /nfs/v3 --share /nfs/v4 --share files --exclude image:127.0.0.1/shell")
	t.Run("current restic", func(t *testing.T) { restoreAndRecoverNAS(t, current) })
	t.Run("Debian restic", func(t *testing.T) { restoreAndRecoverNAS(t, debian) })
	t.Run("outage", stopNAS)
	t.Run("sandbox", startAgentWithoutNAS)
}

func restoreAndRecoverNAS(t *testing.T, restic string) {
	const rows = "/srv/v3/app/db/rows /srv/v4/app/db/rows /srv/volume/db/rows"
	inGuest(t, "cp "+restic+" /usr/local/bin && restic version",
		"date | tee -a "+rows+" && "+describeNAS+" | tee want",
		"swarmdr volume backup && swarmdr backup --mode hot",
		"echo damaged | tee "+rows+" && chown 0:0 "+rows+" && setfacl -b "+rows,
		"restore app --keep-old",
		describeNAS+" | diff want -",
		"docker swarm leave --force && await 120 docker volume rm --force files local && find /srv/v3 /srv/v4 /srv/volume -mindepth 1 -delete",
		"swarmdr recover plan --kit kit.txt 2>&1 | tee plan",
		"swarmdr recover run --kit kit.txt $(grep -oE -m1 -- '--confirm [a-z0-9]+' plan)",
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
		"swarmdr volume restore local --kit kit.txt --store file:///var/second --target copy && seq 6000 | cmp - copy/data/rows",
		"await 1500 grep "+blocked+" messages",
		"! grep -i 'resolved.*/nfs/store' messages && systemctl start nfs-server",
		"await 900 grep -i 'resolved.*/nfs/store' messages",
		"swarmdr agent run hot",
		"[ $(grep -vi resolved messages | grep -c /nfs/store) = 1 ] && [ $(grep -ci 'resolved.*/nfs/store' messages) = 1 ]",
		"systemctl show --property NRestarts swarmdr | grep -x NRestarts=0")
}

func startAgentWithoutNAS(t *testing.T) {
	const (
		restart = "systemctl restart swarmdr"
		backUp  = "systemctl start nfs-server && await 120 touch /nfs/store/awake && swarmdr agent run hot"
	)
	t.Log("the drop-in of an earlier release")
	inGuest(t, `swarmdr setup && sed -i 's,"-/nfs","-/nfs/store/swarm",' `+setupDropIn+" && systemctl daemon-reload",
		`swarmdr status 2>&1 | tr -s '\n ' ' ' | grep -o 'The agent cannot start.*swarmdr setup'`,
		"swarmdr setup && swarmdr config check >out && ! grep 'cannot start' out")
	t.Log("an idle automount")
	inGuest(t, "systemctl stop swarmdr nfs-store.mount && systemctl stop nfs-server", restart, backUp)
	t.Log("a share that is mounted after the start")
	inGuest(t, "systemctl stop swarmdr nfs-store.mount nfs-store.automount", restart, "mount /nfs/store", backUp)
	t.Log("a share directly below the root, behind a link")
	inGuest(t, "systemctl stop swarmdr && umount /nfs/store && mv /nfs/store /nas && ln -s /nas /nfs/store",
		"mount -t nfs -o vers=3,actimeo=1 127.0.0.1:/srv/store /nas && swarmdr setup && cat "+setupDropIn,
		"systemctl stop nfs-server && await 60 blocks /nas/swarm", restart, backUp,
		"pid=$(systemctl show --value --property MainPID swarmdr); for dir in etc usr var run; do refuses Read-only touch /proc/$pid/root/$dir/file || exit; done")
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
