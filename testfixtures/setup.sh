#!/usr/bin/env bash
# Installs missing dependencies from the packages of Debian or Ubuntu, and S3 servers with go install:
#   engine   Docker Engine, for the demo and the lab
#   test     also for make test: a systemd host, an S3 server, promtool, an
#            SMTP server, readers of archives, man pages and completions
#   race     a C compiler, for the race detector
#   losses   also for make losses: other Docker Engine versions
#   e2e      also for make e2e: sshd, three more servers, a browser,
#            rclone, rpm, databases, GlusterFS, qemu-user
#   guest    for make guest: QEMU and a current restic
#
# It starts and enables no service, and removes no package. Its last line names whatever it could
# not install. That is a failure only if CI is set.
set -euo pipefail
shopt -s lastpipe
cd "$(dirname "$0")"

export DEBIAN_FRONTEND=noninteractive LC_ALL=C
PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin
servers=${SWARMDR_SERVERS:-/var/cache/swarmdr/servers}
engines=${SWARMDR_ENGINES:-/var/cache/swarmdr/engines}
state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT

have() { command -v "$1" >/dev/null; }

fail() { # REASON
	echo "$1" >&2
	exit 1
}

skip() { printf '%s\t%s\n' "$1" "$2" >>"$state/skipped"; } # NAMES REASON

# together runs two functions at once, the second in this shell. Unlike a background job, a pipeline stops at Ctrl-C.
together() { "$1" >&2 | "$2" </dev/null; }

# try goes on after a failure, and takes the reason from the command's output.
try() { # NAMES COMMAND...
	local code log=$state/log.$BASHPID
	set +e # in a condition, the command would ignore set -e
	(
		set -e
		"${@:2}"
	) 3>&2 >"$log" 2>&1
	code=$?
	set -e
	[ $code != 0 ] || return 0
	[ -z "${CI:-}" ] || cat "$log" >&2
	skip "$1" "$(grep -m 1 '^E: ' "$log" || grep . "$log" | tail -n 1 || echo "exit code $code")"
}

progress() { echo "setup: $*" >&3; }

missing=()
want() { [[ " ${missing[*]} " == *" $1 "* ]] || missing+=("$1"); }
need() { have "$1" || want "$2"; } # COMMAND PACKAGE

offered() { [[ $(apt-cache policy "$1" 2>/dev/null) == *"Candidate: "[0-9]* ]]; }

not_offered="not in apt's sources"
update_lists() { # one broken source does not keep the others from working
	apt-get update -qq --error-on=any >/dev/null 2>&1 || not_offered="apt-get update failed"
}

packages() { dpkg-query -W -f '${db:Status-Status} ${binary:Package}\n' | awk '$1 !~ /not-installed|config-files/ { print $2 }' | sort; }

# disable_new disables the services of all packages but these.
disable_new() { # PACKAGES
	local file
	for file in $(packages | comm -23 - <(echo "$1") | xargs -r dpkg-query -L | grep -E '^(/etc/init.d|(/usr)?/lib/systemd/system)/[^/]+$'); do
		case $file in
		/etc/init.d/*) update-rc.d "${file##*/}" disable || true ;; # it fails if the script has no links
		*@.service) ;;                                              # such as the console's login
		*.service | *.socket | *.timer) find /etc/systemd/system -lname "*/${file##*/}" -delete ;;
		esac
	done
}

# The lab and the tests start their own servers.
install_packages() { # PACKAGE...
	progress "installing $*"
	before=$(packages) policy=
	trap 'rm -f $policy; disable_new "$before"' EXIT
	if [ ! -e /usr/sbin/policy-rc.d ]; then
		policy=/usr/sbin/policy-rc.d
		printf '#!/bin/sh\nexit 101\n' >$policy
		chmod +x $policy
	fi
	apt-get install -y -qq --no-install-recommends --no-remove --no-upgrade "$@"
}

install_missing() {
	local package found=()
	[ ${#missing[@]} -gt 0 ] || return 0
	have apt-get || { skip "${missing[*]}" "no apt-get" && return; }
	[ $EUID = 0 ] || { skip "${missing[*]}" "not root" && return; }
	update_lists
	for package in "${missing[@]}"; do
		if offered "$package"; then
			found+=("$package")
		elif [ "$package" != docker-cli ] || have dockerd; then # in Debian 12 and Ubuntu, docker.io has the client
			skip "$package" "$not_offered"
		fi
	done
	[ ${#found[@]} = 0 ] || try "${found[*]}" install_packages "${found[@]}"
}

# provide runs COMMAND NAME ARGUMENT... unless NAME is among the servers already.
provide() { # NAME COMMAND ARGUMENT...
	[ -f "$servers/$1" ] || [ -d "$servers/$1/bin" ] || try "$1" with_work_dir "$2" "$1" "${@:3}"
}

with_work_dir() { # COMMAND...
	mkdir -p "$servers" && work=$(mktemp -d "$servers/.work.XXXXXX") || fail "cannot write to $servers"
	trap 'rm -rf "$work"' EXIT
	"$@"
}

compile() { # NAME PACKAGE VERSION
	progress "building $2@$3"
	GOBIN=$work GOFLAGS= "${GO:-go}" install "$2@$3"
	mv "$work/${2##*/}" "$servers/$1"
}

# unpack takes one program from the package of that name. Older distributions have it in PACKAGE.
unpack() { # NAME PACKAGE
	local package=$1
	have apt-get || fail "no apt-get"
	[ ${#missing[@]} -gt 0 ] || update_lists
	offered "$package" || package=$2
	offered "$package" || fail "$not_offered"
	progress "unpacking $1"
	(cd "$work" && apt-get download -qq "$package")
	dpkg-deb --extract "$work"/*.deb "$work/tree"
	mv "$work/tree/usr/bin/$1" "$servers/$1"
}

# The build of conda-forge saves minutes of compiling.
newer_than_debian() { # NAME PACKAGE VERSION
	if have micromamba; then
		from_conda ".$1" "$1=$3"
		ln -sf ".$1/bin/$1" "$servers/$1"
	else
		compile "$1" "$2" "v$3"
	fi
}

from_conda() { # NAME PACKAGE...
	progress "installing ${*:2}"
	micromamba create -q -y -p "$servers/$1" -c conda-forge "${@:2}"
}

# Debian lacks these databases. Without micromamba, their tests report them as missing.
database() { # NAME PACKAGE...
	! have micromamba || provide "$1" from_conda "${@:2}"
}

current_restic() { provide restic newer_than_debian github.com/restic/restic/cmd/restic 0.18.1; }

other_engines() {
	[ -d "$engines" ] || progress "fetching and building other Docker Engine versions"
	./engines.sh "$engines"
}

for what in "$@"; do
	case $what in
	engine)
		need dockerd docker.io
		need docker docker-cli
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
		need openssl openssl
		need mkfs.ext4 e2fsprogs
		need strace strace
		need bindfs bindfs
		need zstd zstd
		need aiosmtpd python3-aiosmtpd
		need mandoc mandoc
		need zsh zsh
		need fish fish
		;;
	race)
		need gcc gcc
		[ -e /usr/include/stdlib.h ] || want libc6-dev
		;;
	losses)
		need gcc gcc
		need pkg-config pkg-config
		[ -e /usr/include/seccomp.h ] || want libseccomp-dev
		[ -e /usr/include/stdlib.h ] || want libc6-dev
		;;
	e2e)
		need sshd openssh-server
		need ssh openssh-client
		need qemu-aarch64 qemu-user
		need rclone rclone
		need chromium chromium
		need rpm rpm
		need mkfs.xfs xfsprogs
		need glusterd glusterfs-server
		need git git
		need sqlite3 sqlite3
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

parts=" $* "
selected() { [[ $parts == *" $1 "* ]]; }

# The servers run as separate programs, and are never linked. toxiproxy's client is in go.mod.
compile_servers() {
	! selected test || provide versitygw compile github.com/versity/versitygw/cmd/versitygw v1.8.0
	! selected e2e || provide toxiproxy-server compile github.com/Shopify/toxiproxy/v2/cmd/server v2.12.0
	# The build of conda-forge (2025-01) lists uploads that no longer exist, and keeps the parts of one that fills its disk.
	! selected e2e || provide minio-pinned compile github.com/minio/minio v0.0.0-20260212201848-7aac2a2c5b7c
}

# It needs gcc from install_missing.
compile_engines() { ! selected losses || try "other Docker Engine versions" other_engines; }

download_servers() {
	! selected test || have promtool || provide promtool unpack prometheus
	! selected guest || current_restic
	selected e2e || return 0
	provide rclone newer_than_debian github.com/rclone/rclone 1.73.3 # Debian 12's has no "serve s3"
	current_restic
	database etcd etcd=3.4.16
	database mongodb mongodb=5.3.2 # later versions have no client
	database mysql mysql-server=9.6 mysql-client=9.6
	for version in 13 14 15 16 17 18; do database "postgresql-$version" "postgresql=$version"; done
}

together compile_servers install_missing
together compile_engines download_servers

[ -s "$state/skipped" ] || exit 0
declare -A skipped=() # the names for each reason
while IFS=$'\t' read -r names reason; do skipped[$reason]+="$names "; done <"$state/skipped"
summary=
for reason in "${!skipped[@]}"; do summary+="; ${skipped[$reason]}($reason)"; done
echo "setup: not installed: ${summary#; }" >&2
[ -z "${CI:-}" ]
