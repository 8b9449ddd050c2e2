#!/usr/bin/env bash
# A backup and a recovery of a real swarm. demo.sh runs this script:
# swarmdr is on PATH, and dockerd is installed. It exits non-zero unless every
# sentence that begins with "ok" was checked. Exit code 77 means that this machine
# cannot run the swarm.
set -euo pipefail
. "$(dirname "$0")/demo-output.sh"

LAB=$(mktemp -d /tmp/swarmdr-demo.XXXXXX)
export DOCKER_HIDE_LEGACY_COMMANDS=1 DOCKER_CLI_HINTS=false
on() { local node=$1; shift; swarmdr lab exec --dir "$LAB/lab" "$node" -- "$@"; }
lab() { local verb=$1; shift; swarmdr lab "$verb" --dir "$LAB/lab" "$@"; }
trap 'code=$?; lab down >/dev/null 2>&1 || true; rm -rf "$LAB"; [[ $code = 0 || $code = 77 ]] || echo "demo: FAILED with exit code $code" >&2; exit $code' EXIT

show() { printf '%s\n' "\$ $(pretty "$@")"; "$@" 2>&1 | indent; }
pretty() { # "on m1 docker ..." is shown as "[m1] docker ..."
	local words="$*"
	[ "$1" != on ] || words="[$2] ${*:3}"
	printf '%s' "${words//$LAB\//}"
}
fails() { # NODE COMMAND...: must fail; a leader takes some seconds to notice that it has lost the quorum
	printf '%s\n' "\$ [$1] ${*:2}"
	local code=0
	for _ in $(seq 60); do
		code=0
		out=$(on "$1" timeout 40 "${@:2}" 2>&1 </dev/null) || code=$?
		[ $code = 0 ] || break
		sleep 0.5
	done
	printf '%s\n' "$out" | indent
	[ $code != 0 ] || die "this should have failed"
	[ $code != 124 ] || say "(no answer within 40 s)"
}
healthy() { # one more manager may fail
	for _ in $(seq 180); do
		! on "$1" swarmdr quorum --safe-to-stop >/dev/null || return 0
		sleep 1
	done
	on "$1" swarmdr quorum || die "the quorum is not healthy"
}
quorum() { # a slow disk causes a warning: exit code 1
	show on "$1" swarmdr quorum || [ $? = 1 ]
}
running() { [ "$(on "$1" docker service ls --format '{{.Replicas}}' | sort -u | tr '\n' ' ')" = "1/1 3/3 " ]; }
table() { printf '%s/orders' "$(on "$1" docker volume inspect --format '{{.Mountpoint}}' dbdata)"; }
agent() { # NODE STORE: the agent runs until the lab is removed
	echo "stores: [$2]" >>"$(on "$1" printenv SWARMDR_CONFIG)"
	on "$1" swarmdr agent >"$LAB/$1.log" 2>&1 &
	for _ in $(seq 100); do
		[ ! -S "$LAB/lab/$1/agent.sock" ] || return 0
		sleep 0.3
	done
	die "the agent of $1 has not started: $(cat "$LAB/$1.log")"
}
objects() { # IDs of all objects in the swarm
	on "$1" docker service ls -q | sort
	on "$1" docker secret ls -q | sort
	on "$1" docker config ls --format '{{.ID}} {{.Name}}' | grep -v ' swarmdr-' | cut -d ' ' -f 1 | sort # without swarmdr's lease
	on "$1" docker network ls -q --no-trunc --filter scope=swarm | sort
}

bold "1. A swarm: three managers with autolock, and a worker, each a real dockerd"
lab up --managers 3 --workers 1 --autolock 2>&1 | indent || exit 77

bold "2. A workload: networks, configs, secrets, services, and a volume with data"
{
	on m1 docker network create -d overlay front
	on m1 docker network create -d overlay back
	printf 'workers=4\n' | on m1 docker config create app.conf -
	for s in db-password api-token tls-key; do head -c 32 /dev/urandom | on m1 docker secret create "$s" -; done
	on m1 docker service create -d --no-resolve-image --name web --network front --secret api-token --config app.conf --replicas 3 swarmdr/task:1
	on m1 docker service create -d --no-resolve-image --name queue --network back --constraint node.role==worker swarmdr/task:1
	on m1 docker service create -d --no-resolve-image --name db --network back --secret db-password --mount src=dbdata,dst=/data --constraint node.hostname==m3 swarmdr/task:1
} >/dev/null
for _ in $(seq 100); do
	running m1 && break
	sleep 0.3
done
if ! running m1; then
	show on m1 docker service ps --no-trunc --format '{{.Name}} {{.CurrentState}} {{.Error}}' web queue db
	exit 77
fi
on m1 docker service update -d --no-resolve-image --constraint-rm node.hostname==m3 db >/dev/null
echo "42 orders" >"$(table m3)"
show on m1 docker service ls --format 'table {{.Name}}\t{{.Mode}}\t{{.Replicas}}'
running m1 || die "the services do not run"
say "db has written \"42 orders\" to its volume on m3; nothing pins it to that node"
healthy m1
quorum m1

bold "3. A backup of a follower. The decryption key is not on the managers"
recipient=$(swarmdr key new "$LAB/identity.txt")
store=file://$LAB/snapshots
follower=m2
show on $follower swarmdr backup --store "$store" --recipient "$recipient"
show swarmdr snapshot verify latest --store "$store" --identity "$LAB/identity.txt" --unlock-key-file "$LAB/lab/unlock.key"
down_ms=$(swarmdr snapshot list --long --store "$store" -o json | sed -n 's/.*"down_ms": \([0-9]*\).*/\1/p')
ok "the manager was down for $down_ms ms; its snapshot was decrypted and replayed"
now=$(on m1 swarmdr quorum) || true
[[ $now == *" 3 reachable"* ]] || die "the backup cost a manager: $now"
ok "three of three managers are healthy after the backup"

bold "4. One more write is acknowledged, then two of three managers fail and lose their swarm directories"
survivor=$(on m1 docker node ls --format '{{.Hostname}} {{.ManagerStatus}}' | awk '$2 == "Leader" { print $1 }')
lost=$(printf 'm1\nm2\nm3\n' | grep -v "$survivor")
before=$(objects "$survivor")
last=$(printf 'the last words' | on "$survivor" docker secret create last-words -)
before=$(printf '%s\n%s\n' "$before" "$last" | sort)
containers=$(on w1 docker ps -q --no-trunc | sort)
[ -n "$containers" ] || die "no container runs on the worker"
lab kill $lost 2>&1 | indent
for m in $lost; do rm -rf "$LAB/lab/$m/data/swarm"; done
say "$survivor survives; $(echo $lost | sed 's/ / and /') are gone"

bold "5. Docker alone cannot recover the swarm"
fails "$survivor" docker service ls
fails "$survivor" docker swarm init --force-new-cluster --advertise-addr "$(lab ls -o json | grep -A2 "\"name\": \"$survivor\"" | sed -n 's/.*"address": "\(.*\)".*/\1/p')"
say "the documented recovery fails on every tested version: moby#36852, open since 2018"
fails "$survivor" docker service ls

bold "6. swarmdr: first a plan, which changes nothing"
flags=(--fenced "$(echo $lost | tr ' ' ',')")
for m in $lost; do flags+=(--manager "$m=unix://$LAB/lab/$m/docker.sock"); done
show on "$survivor" swarmdr recover plan "${flags[@]}" |
	sed -E "s/(HOST|this host) {$((${#LAB} + 1))}/\1/" # keeps the table aligned without the path of the lab
token=$(on "$survivor" swarmdr recover plan "${flags[@]}" -o json | sed -n 's/.*"token": "\(.*\)".*/\1/p')
[ -n "$token" ] || die "no token"

bold "7. The two hosts are started; then the plan runs"
lab start $lost 2>&1 | indent
show on "$survivor" swarmdr recover run --confirm "$token" "${flags[@]}"

bold "8. The result"
healthy "$survivor"
quorum "$survivor"
ok "three of three managers are reachable"
[ "$(objects "$survivor" | sort)" = "$before" ] || die "objects are missing"
ok "every service, secret, config and network is there, the last acknowledged secret too"
[ "$(on "$survivor" docker swarm unlock-key -q)" = "$(cat "$LAB/lab/unlock.key")" ] || die "another unlock key"
ok "autolock is on, with the same unlock key"
[ "$(on w1 docker ps -q --no-trunc | sort)" = "$containers" ] || die "containers on the worker changed"
ok "no container on the worker has stopped"
for m in $lost; do on "$m" docker node ls >/dev/null || die "$m does not serve"; done
ok "each manager serves the API"
running "$survivor" || die "the services do not run"
ok "the services run with all their replicas"
node=$(on "$survivor" docker service ps --filter desired-state=running --format '{{.Node}}' db)
[ "$(cat "$(table "$node")")" = "42 orders" ] || die "db runs on $node without its data"
ok "db runs on $node, and its volume has the 42 orders"

if [[ ! $(restic version 2>/dev/null) =~ ^restic\ ([0-9]+)\.([0-9]+) ]] || ((BASH_REMATCH[1] == 0 && BASH_REMATCH[2] < 14)); then
	bold "The swarm is recovered. ($SECONDS s)"
	echo 'Not shown: the backup, drill and restore of a volume. To see them, read docs/demo.txt, or install restic 0.14 or newer and run `make demo` again.'
	exit
fi

bold "9. The data of db and the images are backed up, and a drill starts db on its backup"
kit=$LAB/kit.txt
on "$node" docker service update -d --no-resolve-image --constraint-add "node.hostname==$node" db >/dev/null
on "$node" swarmdr setup --no-agent --store "file://$LAB/backups" --volumes all --new-kit "$kit" >/dev/null 2>&1
for other in m1 m2 m3 w1; do
	[ $other = "$node" ] || agent $other "file://$LAB/backups"
done
say "the other nodes run agents, which report the images of their tasks"
show on "$node" swarmdr volume backup
on "$node" swarmdr backup --mode hot >/dev/null
show on "$node" swarmdr drill --kit "$kit" --service db
ok "db has run on its restored data in a sandbox"

bold "10. The disk with that data is lost, and the data returns"
on "$node" docker service scale -d db=0 >/dev/null
for _ in $(seq 100); do
	on "$node" docker container prune --force >/dev/null
	! on "$node" docker volume rm dbdata >/dev/null 2>&1 || break
	sleep 0.3
done
on "$node" docker service scale db=1 >/dev/null
[ ! -e "$(table "$node")" ] || die "the data is still there"
say "Swarm has started db on an empty volume, and reports no error"
token=$(on "$node" swarmdr volume restore db --kit "$kit" -o json 2>/dev/null | sed -n 's/.*"token": "\(.*\)".*/\1/p') || true
show on "$node" swarmdr volume restore db --kit "$kit" --confirm "$token"
running "$node" && [ "$(cat "$(table "$node")")" = "42 orders" ] || die "db lacks its data"
ok "db runs again, and its volume has the 42 orders"

bold "The swarm and its data are recovered. ($SECONDS s)"
