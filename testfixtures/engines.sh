#!/bin/bash
# Unpacks other Docker Engine versions beside the installed one, for the lab tests.
#
#   testfixtures/engines.sh [DIR]
#
# Each goes to DIR/VERSION, with the version that its dockerd reports. The paths
# of all dockerds are printed, one per line, for `swarmdr lab up --dockerd PATH`.
# Nothing is installed: apt uses a separate state directory. An existing version
# is not fetched again; remove DIR/.SUITE to update it. Debian has no Docker 29, so
# that is compiled, which takes about five minutes and needs gcc and libseccomp-dev.
set -euo pipefail

suites=(trixie forky)
compiled=29.6.0 moby=v2.0.0-beta.18 runc=v1.4.4 # moby is the tag of that version
dir=${1:-${XDG_CACHE_HOME:-/var/cache}/swarmdr/engines}
keyring=/usr/share/keyrings/debian-archive-keyring.gpg

mirror() {
	awk '$1 == "URIs:" { print $2; exit } $1 == "deb" { for (i = 2; i <= NF; i++) if ($i ~ /:\/\//) { print $i; exit } }' \
		/etc/apt/sources.list.d/debian.sources /etc/apt/sources.list 2>/dev/null || true
}

apt_in() {
	local root=$1
	shift
	apt-get -q \
		-o Dir::State="$root/state" -o Dir::State::lists="$root/lists" -o Dir::State::status="$root/status" \
		-o Dir::Cache="$root/cache" \
		-o Dir::Etc::sourcelist="$root/sources.list" -o Dir::Etc::sourceparts=/dev/null \
		-o Dir::Etc::preferencesparts=/dev/null -o APT::Sandbox::User=root "$@"
}

unpack() {
	local suite=$1 uri=$2 work version
	work=$(mktemp -d "$dir/.work.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	mkdir -p "$work"/{state,lists/partial,cache/archives/partial,debs,tree}
	: >"$work/status"
	echo "deb [signed-by=$keyring] $uri $suite main" >"$work/sources.list"
	apt_in "$work" update
	(cd "$work/debs" && apt_in "$work" download docker.io docker-cli containerd)
	for deb in "$work"/debs/*.deb; do
		dpkg -x "$deb" "$work/tree"
	done
	version=$(version_of "$work/tree/usr/sbin/dockerd")
	rm -rf "${dir:?}/$version"
	mv "$work/tree" "$dir/$version"
	echo "$version" >"$dir/.$suite"
	rm -rf "$work"
	trap - EXIT
}

# compile takes containerd and the docker command from the newest Debian suite.
compile() {
	local work
	work=$(mktemp -d "$dir/.work.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	mkdir -p "$work/usr/sbin"
	cp -a "$dir/$(present "${suites[-1]}")/usr/bin" "$work/usr/"
	GOFLAGS= GOBIN=$work/usr/sbin CGO_ENABLED=0 "${GO:-go}" install -ldflags "-X github.com/moby/moby/v2/dockerversion.Version=$compiled" \
		"github.com/moby/moby/v2/cmd/dockerd@$moby" "github.com/moby/moby/v2/cmd/docker-proxy@$moby"
	GOFLAGS= GOBIN=$work/usr/sbin CGO_ENABLED=1 "${GO:-go}" install -tags seccomp "github.com/opencontainers/runc@$runc"
	chmod 755 "$work"
	mv "$work" "$dir/$compiled"
	trap - EXIT
}

# present SUITE prints the version that was unpacked from SUITE, if it still exists.
present() {
	local version
	version=$(cat "$dir/.$1" 2>/dev/null) && [ -x "$dir/$version/usr/sbin/dockerd" ] && echo "$version"
}

version_of() {
	"$1" --version | sed -E 's/^Docker version ([0-9.]+).*/\1/'
}

mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
uri=$(mirror)
for suite in "${suites[@]}"; do
	if ! present "$suite" >/dev/null; then
		[ -n "$uri" ] || { echo "no Debian mirror in the apt sources of this machine" >&2; exit 1; }
		unpack "$suite" "$uri" >&2
	fi
done
[ -x "$dir/$compiled/usr/sbin/dockerd" ] || compile >&2

[ ! -x /usr/sbin/dockerd ] || echo /usr/sbin/dockerd
for suite in "${suites[@]}"; do
	echo "$dir/$(present "$suite")/usr/sbin/dockerd"
done
echo "$dir/$compiled/usr/sbin/dockerd"
