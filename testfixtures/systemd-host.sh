#!/usr/bin/env bash
# Makes the root directory of a Debian host with a real systemd and Docker and
# prints its path. Made once, then taken from the cache.
#
#	systemd-host.sh [local|current]
#
#   local     this machine's Debian release, by default
#   current   Debian testing, with restic, ufw, a registry, and sudo-rs as in Ubuntu 26.04
#
# The directory is ${XDG_CACHE_HOME:-/var/cache}/swarmdr/systemd-host-SUM, with a checksum
# of the suite and the packages. Remove it to update the host.
# Needs root and the Debian package mmdebstrap, which takes half as long as debootstrap;
# mirror and components are those of this machine.
set -euo pipefail

release=$(. /etc/os-release && echo "$VERSION_CODENAME")
packages=systemd,systemd-sysv,dbus,iproute2,procps,docker.io,iptables,cron,openssh-server,openssh-client,sudo
case ${1:-local} in
local)
	suite=$release
	;;
current)
	suite=forky
	packages+=,libpam-systemd,restic,ufw,sudo-rs,docker-registry,sqlite3,busybox-static
	;;
*)
	echo "systemd-host.sh: unknown host $1: use local or current" >&2
	exit 2
	;;
esac
[ "$suite" = bookworm ] || packages+=,docker-cli # Debian 13 has moved the client out of docker.io
dir=${XDG_CACHE_HOME:-/var/cache}/swarmdr/systemd-host-$(cksum <<<"$suite $packages" | cut -d' ' -f1)

mkdir -p "$(dirname "$dir")"
exec 9>"$dir.lock"
flock 9
if [[ -d $dir ]]; then
	echo "$dir"
	exit
fi

# "URI SUITE COMPONENT", one line for each apt source of this machine
targets=$(apt-get indextargets --no-release-info \
	--format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' | sort -u)
mirror=$(awk -v s="$release" '$2 == s {print $1; exit}' <<<"$targets")
components=$(awk -v s="$release" '$2 == s {print $3}' <<<"$targets" | sort -u | paste -sd' ')

options=(--variant=minbase --include="$packages" --dpkgopt=force-unsafe-io)
# mmdebstrap does not read this machine's apt settings, which its mirror may need.
while read -r setting; do
	options+=(--aptopt="$setting")
done < <(apt-config dump Acquire::Check-Valid-Until Acquire::Check-Date)

# The rename comes last, so that an incomplete root directory is never used.
root=$dir.part
rm -rf --one-file-system "$root"
mmdebstrap "${options[@]}" "$suite" "$root" "deb $mirror $suite $components" >&2
rm -rf "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/{docker,containerd}
rm -f "$root"/etc/systemd/system/*.wants/{cron,ssh,docker-registry}.service # their tests start them
rm -f "$root"/etc/systemd/system/timers.target.wants/*
: >"$root/etc/machine-id"
if [ -e "$root/usr/bin/sudo-rs" ]; then
	ln -sf sudo-rs "$root/usr/bin/sudo"
fi
mv "$root" "$dir"
echo "$dir"
