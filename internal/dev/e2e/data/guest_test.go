package data_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// guestFunctions are available to each line of inGuest. describe prints the bytes, owners and modes that the server has.
const guestFunctions = `cd /root
export_dir() { mkdir -p /srv/$1 && exportfs -o rw,async,no_subtree_check,$2 127.0.0.1:/srv/$1; }
mount_dir() { mkdir -p /nfs/$1 && mount -t nfs -o vers=$2 127.0.0.1:/srv/$1 /nfs/$1; }
fill() { mkdir -p $1/db && head -c 300000 /dev/urandom >$1/db/rows && ln -s rows $1/db/link && chmod 750 $1/db && chown -hR $2 $1/db; }
describe() { for dir; do sha256sum /srv/$dir/db/rows; find /srv/$dir/db -printf '%p %U:%G %m %l\n' | sort; done; }
service() { docker service create --quiet --no-resolve-image --stop-grace-period 1s --name "$@" 127.0.0.1/shell sleep infinity; }
restore() {
	swarmdr volume restore --kit kit.txt "$@" 2>&1 | tee plan
	token=$(grep -oE -m1 -- '--confirm [a-z0-9]+' plan) && swarmdr volume restore --kit kit.txt "$@" $token
}
await() { end=$(($(date +%s) + $1)); shift; until "$@"; do [ $(date +%s) -lt $end ] || return; sleep 3; done; }
blocks() { timeout -s KILL 5 stat $1 >/dev/null; [ $? = 137 ]; }
mounters() { grep -ls swarmdr-shares/files /proc/[0-9]*/mounts | cut -d/ -f3 | grep .; }
refuses() { words=$1; shift; "$@" >out 2>&1; code=$?; cat out; [ $code != 0 ] && tr -s '\n ' ' ' <out | grep -q "$words"; }
`

// TestGuest runs the kernel's NFS server and client: as a bind mount, as a volume and as the store.
func TestGuest(t *testing.T) {
	if os.Getenv(e2e.GuestVariable) == "" {
		t.Skip("`make guest` runs it")
	}
	t.Setenv("PATH", filepath.Dir(e2e.Exe)+":"+filepath.Dir(nodetest.FastRestic(t))+":"+os.Getenv("PATH"))
	inGuest(t, `printf '[nfsd]\ngrace-time=10\nlease-time=10\n' >>/etc/nfs.conf && systemctl start dbus docker nfs-server`,
		"export_dir bind no_root_squash && export_dir volume no_root_squash && export_dir squashed root_squash && export_dir store root_squash",
		"chmod 777 /srv/squashed && chown nobody /srv/store",
		"fill /srv/bind/app 999:999 && chown 999:999 /srv/bind/app && fill /srv/volume 1000:50 && fill /srv/squashed nobody:nogroup",
		"describe bind/app volume squashed | tee want",
		"mount_dir bind 3 && mount_dir squashed 4.2 && mount_dir store 4.2",
		"docker swarm init --advertise-addr 127.0.0.1 >/dev/null",
		`tar -ch /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*\.so[^ ]*') | docker import - 127.0.0.1/shell`,
		"service app --mount type=bind,src=/nfs/bind/app,dst=/bind --mount type=bind,src=/nfs/squashed,dst=/squashed "+
			`--mount 'src=files,dst=/volume,volume-opt=type=nfs,volume-opt=device=:/srv/volume,"volume-opt=o=addr=127.0.0.1,noatime,nfsvers=4.2"'`,
		"swarmdr setup --no-agent --volumes all --store file:///nfs/store/db --new-kit kit.txt", // the other exports have that name too
		"swarmdr volume policy --share /nfs/bind --share /nfs/squashed --share files",
		"swarmdr volume backup")
	t.Run("damaged files", func(t *testing.T) {
		inGuest(t, "echo damaged | tee /srv/bind/app/db/rows /srv/volume/db/rows /srv/squashed/db/rows",
			"restore app --keep-old",
			"describe bind/app volume squashed | diff want -",
			"for dir in bind/app volume/ squashed/; do grep -x damaged /srv/$dir.swarmdr-old-*/db/rows || exit; done")
	})
	t.Run("owners that root_squash refuses", func(t *testing.T) {
		defer inGuest(t, "export_dir bind no_root_squash && chmod 750 /srv/bind/app/db")
		inGuest(t, "chmod 777 /nfs/bind/app /nfs/bind/app/db && export_dir bind root_squash && docker ps --quiet | grep . >task",
			"refuses 'owner 999:999.*no_root_squash' restore app --keep-old",
			"docker ps --quiet | diff task -")
	})
	t.Run("no container, and an idle automount", func(t *testing.T) {
		inGuest(t, "docker service scale --detach app=0 && while grep -q :/srv/volume /proc/mounts; do sleep 1; done",
			"umount /nfs/squashed && systemd-mount --automount=yes --fsck=no --type nfs 127.0.0.1:/srv/squashed /nfs/squashed",
			"echo more | tee -a /srv/volume/db/rows /srv/squashed/db/rows && describe bind/app volume squashed >want",
			"swarmdr volume backup",
			"rm -r /nfs/bind/app /srv/volume/db /nfs/squashed/db",
			"swarmdr volume restore app --kit kit.txt",
			"describe bind/app volume squashed | diff want -",
			"! mounters")
	})
	t.Run("killed backup", func(t *testing.T) {
		inGuest(t, "swarmdr volume backup & until mounters >pids; do kill -0 $! || exit; done; kill -KILL $! $(cat pids); wait",
			"for second in $(seq 30); do mounters || exit 0; sleep 1; done; exit 1")
	})
	t.Run("a volume that was created by hand", func(t *testing.T) {
		inGuest(t, "export_dir manual no_root_squash && fill /srv/manual 70:71 && describe manual >want",
			"docker volume create --opt type=nfs --opt device=:/srv/manual --opt o=addr=127.0.0.1,nfsvers=4.2 manual",
			"service manual --mount src=manual,dst=/data && swarmdr volume backup manual",
			"docker service scale --detach manual=0 && until docker volume rm manual; do sleep 1; done && rm -r /srv/manual/db",
			"swarmdr volume restore manual --kit kit.txt",
			"describe manual | diff want -",
			"docker volume inspect manual | grep :/srv/manual")
	})
	t.Run("unmounted share", func(t *testing.T) {
		inGuest(t, "umount /nfs/bind", "refuses 'not mounted' restore app --keep-old", "rmdir /nfs/bind")
	})
	t.Run("store", func(t *testing.T) {
		inGuest(t, "swarmdr backup --mode hot && swarmdr snapshot verify latest --kit kit.txt",
			"umount /nfs/store",
			"refuses 'not mounted' swarmdr snapshot verify latest --kit kit.txt",
			"refuses 'not mounted' swarmdr volume list",
			"refuses 'store is missing' swarmdr status",
			"rmdir /nfs/store")
	})
}

func inGuest(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		began := time.Now()
		out, err := exec.Command("sh", "-c", guestFunctions+line).CombinedOutput()
		t.Logf("%s (%.0f s)\n%s", line, time.Since(began).Seconds(), out)
		require.NoError(t, err)
	}
}
