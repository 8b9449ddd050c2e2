#!/usr/bin/env bash
# Makes the root directory of a MySQL image, as an archive for `docker import`, and prints its path. Made once, then
# taken from the cache. MySQL comes from conda-forge, because Debian has none, and the shell from postgres-image.sh.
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
micromamba create -q -y -p "$work/usr" -c conda-forge mysql-server=9.6 mysql-client=9.6 >&2
mkdir "$work/image"
tar -C "$work/image" -xf "$base" --exclude './usr/bin/*' --exclude ./usr/sbin --exclude '*/postgresql' --exclude ./usr/share/mysql

cd "$work"
programs=(usr/bin/{mysqld,mysql,mysqldump} usr/lib/plugin/component_reference_cache.so)
cp -Lr --parents "${programs[@]}" usr/share/mysql/{english,charsets} image
for library in $(ldd "${programs[@]}" | grep -o '/[^ :]* (' | tr -d ' (' | xargs realpath -s | sort -u); do
	install -D "$library" "image${library#"$work"}"
done
tar -C image -cf "$archive.part" .
mv "$archive.part" "$archive"
echo "$archive"
