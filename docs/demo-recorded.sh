#!/bin/sh
# A backup of a recorded, autolocked manager. It needs only swarmdr on PATH, and exits non-zero
# unless every sentence that begins with "ok" was checked.
#
# The log has addresses that may belong to somebody else on this network. Do not add commands that
# connect to the managers, such as `recover plan`, `quorum` or `status`.
set -eu

docs=$(CDPATH= cd "$(dirname "$0")" && pwd)
. "$docs/demo-output.sh"
recording=$docs/../testfixtures/swarm/28.5.2-autolock

umask 077
LAB=$(mktemp -d /tmp/swarmdr-demo.XXXXXX)
trap 'code=$?; rm -rf "$LAB"; [ $code = 0 ] || echo "demo: FAILED with exit code $code" >&2' EXIT
trap 'exit 130' HUP INT PIPE TERM
cd "$LAB"
cp -R "$recording/swarm" "$recording/unlock.key" .

# The machine may be a real manager. Its dockerd, agent and settings must play no part.
cat >config.yaml <<END
host: unix://$LAB/no-docker.sock
swarm_dir: $LAB/swarm
state_dir: $LAB/state
engine: {stop: ["false"], start: ["false"]}
agent: {socket: $LAB/no-agent.sock}
END
swarmdr() { env -i PATH="$PATH" HOME="$LAB" SWARMDR_CONFIG="$LAB/config.yaml" swarmdr "$@" </dev/null; }

exits() { # CODE COMMAND...
	want=$1 got=0
	shift
	echo "\$ $*" | sed "s|$LAB/||g"
	out=$("$@" 2>&1) || got=$?
	printf '%s\n' "$out" | indent
	[ $got = "$want" ] || die "the exit code is $got, and should be $want"
}
show() { exits 0 "$@"; }
objects() { swarmdr log state --dir "$1" --unlock-key-file unlock.key --reveal -o json; }
checksums() { (cd "$1" && sha256sum certificates/* raft/wal*/* ./*.json); }
damage() { printf 'bit rot' | dd of="$1" bs=1 seek=5000 conv=notrunc 2>/dev/null; }

bold "1. The directory of a manager with autolock, recorded from Docker 28.5.2. Its raft log is encrypted"
exits 4 swarmdr log state
show swarmdr log state --unlock-key-file unlock.key
show swarmdr log show --kind secret --kind service --unlock-key-file unlock.key
ok "the log is readable with the unlock key, and only with it"

bold "2. An encrypted backup. No dockerd runs here, so swarmdr warns that the directory may be out of date"
recipient=$(swarmdr key new identity.txt 2>/dev/null)
store=file://$LAB/snapshots
show swarmdr backup --store "$store" --recipient "$recipient" --unlock-key-file unlock.key
show swarmdr snapshot verify latest --store "$store" --identity identity.txt --unlock-key-file unlock.key
ok "the snapshot was decrypted and replayed"

bold "3. The manager's directory is lost, and is fetched from the backup"
objects=$(objects swarm)
files=$(checksums swarm)
rm -r swarm
show swarmdr snapshot fetch latest --store "$store" --identity identity.txt --unlock-key-file unlock.key --out swarm
[ "$(checksums swarm)" = "$files" ] || die "the files differ"
ok "the raft log, the certificates and the node key are the same, byte for byte"
[ "$(objects swarm)" = "$objects" ] || die "the objects differ"
ok "every service, secret, config and network is there, with the same content"

bold "4. Seven bytes are overwritten in the backup, and seven in the raft log"
damage snapshots/*/*/*.tar.zst.age
exits 5 swarmdr snapshot verify latest --store "$store"
ok "the damaged backup is detected, even without a key"
damage swarm/raft/wal*/*.wal
exits 5 swarmdr log verify --unlock-key-file unlock.key
ok "the damaged log is detected"

bold "The manager's directory was backed up, verified and restored."
