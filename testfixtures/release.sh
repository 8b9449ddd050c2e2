#!/usr/bin/env bash
# Builds the swarmdr of an earlier commit, and prints its path. Built once, then taken from the cache.
#
#	release.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/.."

commit=$(git rev-parse --verify "$1^{commit}")
dir=${XDG_CACHE_HOME:-/var/cache}/swarmdr/release-$commit
mkdir -p "$dir"
exec 9>"$dir.lock"
flock 9
if [[ ! -f $dir/swarmdr ]]; then
	work=$(mktemp -d "$dir/.work.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	git archive "$commit" | tar -xC "$work"
	CGO_ENABLED=0 go build -C "$work" -pgo=off -buildvcs=false -o swarmdr \
		-ldflags "-X github.com/swarmdr/swarmdr/internal/cli.version=$1" ./cmd/swarmdr
	mv "$work/swarmdr" "$dir/swarmdr"
fi
echo "$dir/swarmdr"
