#!/usr/bin/env bash
# Makes the root directory of a MySQL image, as an archive for `docker import`, and prints its path. Made once, then
# taken from the cache. MySQL is the one that setup.sh installs, and the shell comes from postgres-image.sh.
set -euo pipefail

archive=${XDG_CACHE_HOME:-/var/cache}/swarmdr/mysql-image-$(cksum <"$0" | cut -d' ' -f1).tar
base=$("$(dirname "$0")/postgres-image.sh" databases)
exec 9>"$archive.lock"
flock 9
if [[ -f $archive ]]; then
	echo "$archive"
	exit
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/image"
tar -C "$work/image" -xf "$base" --exclude './usr/bin/*' --exclude ./usr/sbin --exclude '*/postgresql' --exclude ./usr/share/mysql

cd -P "${SWARMDR_SERVERS:-/var/cache/swarmdr/servers}/mysql"
programs=(bin/{mysqld,mysql,mysqldump} lib/plugin/component_reference_cache.so)
cp -Lr --parents "${programs[@]}" share/mysql/{english,charsets} "$work/image/usr"
for library in $(ldd "${programs[@]}" | grep -o '/[^ :]* (' | tr -d ' (' | xargs realpath -s | sort -u); do
	install -D "$library" "$work/image${library/#"$PWD"//usr}"
done
tar -C "$work/image" -cf "$archive.part" .
mv "$archive.part" "$archive"
echo "$archive"
