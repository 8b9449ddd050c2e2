#!/usr/bin/env bash
# Makes the root directory of a Debian host with a real systemd and Docker and
# prints its path. Made once, then taken from the cache.
#
#	systemd-host.sh [DIR]
#
# DIR is ${XDG_CACHE_HOME:-/var/cache}/swarmdr/systemd-host-SUM by default, with a
# checksum of the list of packages.
# Needs root and the Debian package mmdebstrap, which takes half as long as debootstrap;
# mirror, suite and components are those of this machine.
set -euo pipefail

packages=systemd,systemd-sysv,dbus,iproute2,procps,docker.io,iptables,cron,openssh-server,sudo
dir=${1:-${XDG_CACHE_HOME:-/var/cache}/swarmdr/systemd-host-$(cksum <<<"$packages" | cut -d' ' -f1)}

mkdir -p "$(dirname "$dir")"
exec 9>"$dir.lock"
flock 9
if [[ -d $dir ]]; then
	echo "$dir"
	exit
fi

suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
# "URI SUITE COMPONENT", one line for each apt source of this machine
targets=$(apt-get indextargets --no-release-info \
	--format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' | sort -u)
mirror=$(awk -v s="$suite" '$2 == s {print $1; exit}' <<<"$targets")
components=$(awk -v s="$suite" '$2 == s {print $3}' <<<"$targets" | sort -u | paste -sd,)

# The rename comes last, so that an incomplete root directory is never used.
rm -rf "$dir.part"
mmdebstrap --variant=minbase --components="$components" \
	--include="$packages" "$suite" "$dir.part" "$mirror" >&2
rm -rf "$dir.part"/var/cache/apt/archives/*.deb "$dir.part"/var/lib/docker
rm -f "$dir.part"/etc/systemd/system/*.wants/{cron,ssh}.service # their tests start them
: >"$dir.part/etc/machine-id"
mv "$dir.part" "$dir"
echo "$dir"
