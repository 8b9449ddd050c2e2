#!/usr/bin/env bash
# Installs missing dependencies from Debian's packages, and S3 servers with go install:
#   engine   Docker Engine, for the demo and the lab
#   test     also for make test: a systemd host, an S3 server, promtool, an
#            SMTP server, readers of archives, man pages and completions
#   race     a C compiler, for the race detector
#   e2e      also for make e2e: other Docker Engine versions, sshd, three more servers, a
#            browser, rclone, rpm, databases
#   guest    for make guest: QEMU
set -euo pipefail
cd "$(dirname "$0")"

if [ "$(id -u)" != 0 ]; then
	echo "setup: root is needed for network namespaces and dockerd: run it with sudo" >&2
	exit 1
fi

missing=()
need() { # COMMAND PACKAGE
	[ -x "/usr/sbin/$1" ] || [ -x "/usr/bin/$1" ] || [ -x "/sbin/$1" ] || missing+=("$2")
}

install_missing() {
	[ ${#missing[@]} -gt 0 ] || return 0
	echo "setup: installing ${missing[*]}" >&2
	export DEBIAN_FRONTEND=noninteractive
	apt-get update -qq
	# Packages must not start services on this machine: the lab starts its own.
	printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d.swarmdr
	chmod +x /usr/sbin/policy-rc.d.swarmdr
	if [ ! -e /usr/sbin/policy-rc.d ]; then
		mv /usr/sbin/policy-rc.d.swarmdr /usr/sbin/policy-rc.d
		trap 'rm -f /usr/sbin/policy-rc.d' EXIT
	else
		rm -f /usr/sbin/policy-rc.d.swarmdr
	fi
	apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

servers=${SWARMDR_SERVERS:-/var/cache/swarmdr/servers}

server() { # NAME PACKAGE VERSION
	local work
	[ ! -x "$servers/$1" ] || return 0
	echo "setup: building $2@$3" >&2
	mkdir -p "$servers"
	work=$(mktemp -d "$servers/.work.XXXXXX")
	GOBIN=$work GOFLAGS= "${GO:-go}" install "$2@$3"
	mv "$work/${2##*/}" "$servers/$1"
	rmdir "$work"
}

# The build of conda-forge saves minutes of compiling.
newer_than_debian() { # NAME PACKAGE VERSION
	if [ ! -x "$servers/$1" ] && command -v micromamba >/dev/null; then
		micromamba create -q -y -p "$servers/.$1" -c conda-forge "$1=$3" >&2
		ln -sf ".$1/bin/$1" "$servers/$1"
	fi
	server "$1" "$2" "v$3"
}

# Debian lacks these databases. Without micromamba, their tests report them as missing.
database() { # NAME PACKAGE...
	if [ ! -d "$servers/$1/bin" ] && command -v micromamba >/dev/null; then
		micromamba create -q -y -p "$servers/$1" -c conda-forge "${@:2}" >&2
	fi
}

for what in "$@"; do
	case $what in
	engine)
		need dockerd docker.io
		need iptables iptables
		need restic restic
		;;
	test)
		need mmdebstrap mmdebstrap
		need systemd-nspawn systemd-container
		need dbus-daemon dbus
		need age age
		need restic restic
		need jq jq
		need mkfs.ext4 e2fsprogs
		need strace strace
		need zstd zstd
		need promtool prometheus
		need aiosmtpd python3-aiosmtpd
		need mandoc mandoc
		need zsh zsh
		need fish fish
		;;
	race)
		need gcc gcc
		[ -e /usr/include/stdlib.h ] || missing+=(libc6-dev)
		;;
	e2e)
		need sshd openssh-server
		need rclone rclone
		need chromium chromium
		need rpm rpm
		need mkfs.xfs xfsprogs
		need git git
		need sqlite3 sqlite3
		need gcc gcc
		need pkg-config pkg-config
		[ -e /usr/include/seccomp.h ] || missing+=(libseccomp-dev libc6-dev)
		;;
	guest)
		need mmdebstrap mmdebstrap
		need mkfs.ext4 e2fsprogs
		need qemu-system-x86_64 qemu-system-x86
		;;
	*)
		echo "setup: unknown part $what" >&2
		exit 2
		;;
	esac
done
install_missing

# The servers run as separate programs, and are never linked. toxiproxy's client is in go.mod.
for what in "$@"; do
	case $what in
	test)
		server versitygw github.com/versity/versitygw/cmd/versitygw v1.8.0
		;;
	e2e)
		./engines.sh "${SWARMDR_ENGINES:-/var/cache/swarmdr/engines}" >&2
		server minio github.com/minio/minio v0.0.0-20260212201848-7aac2a2c5b7c
		newer_than_debian rclone github.com/rclone/rclone 1.73.3 # Debian 12's has no "serve s3"
		newer_than_debian restic github.com/restic/restic/cmd/restic 0.18.1
		database etcd etcd=3.4.16
		database mongodb mongodb=5.3.2 # later versions have no client
		database mysql mysql-server=9.6 mysql-client=9.6
		for version in 13 14 15 16 17 18; do database "postgresql-$version" "postgresql=$version"; done
		server toxiproxy-server github.com/Shopify/toxiproxy/v2/cmd/server v2.12.0
		;;
	esac
done
