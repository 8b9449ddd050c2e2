#!/usr/bin/env bash
# Makes the root directory of a PostgreSQL image from Debian's packages, as an archive for
# `docker import`, and prints its path. Made once, then taken from the cache.
#
# Its /entrypoint behaves like that of the official image: it initializes an empty volume with a
# temporary server that listens only on the Unix socket, and then starts the real server.
# The image also has busybox for a web application, nginx, and a registry. With the argument
# "databases", it has MariaDB (started by /mariadb), Redis and SQLite in place of the last two.
# Needs root and the Debian package mmdebstrap; mirror and suite are those of this machine.
set -euo pipefail

archive=${XDG_CACHE_HOME:-/var/cache}/swarmdr/postgres-image${1:+-$1}-$(cksum <"$0" | cut -d' ' -f1).tar
mkdir -p "$(dirname "$archive")"
exec 9>"$archive.lock"
flock 9
if [[ -f $archive ]]; then
	echo "$archive"
	exit
fi

suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' 'Created-By: Packages' |
	awk -v s="$suite" '$2 == s && !found++ {print $1}')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
packages=docker-registry,nginx
[[ ${1:-} == databases ]] && packages=mariadb-server,redis-server,sqlite3
mmdebstrap --variant=extract --include=postgresql,busybox,$packages,bash,dash,coreutils,util-linux "$suite" "$work/all" "$mirror" >&2

# The storage driver vfs copies the image for each container, so it gets only these programs and their libraries.
cd "$work/all"
pg=$(echo usr/lib/postgresql/*)
programs=("$pg"/bin/{postgres,initdb,pg_ctl,pg_isready,psql,pg_dump,pg_dumpall,pg_restore} "$pg"/lib/{plpgsql,dict_snowball}.so
	bin/{bash,sh,dash,chown,date,mv,sleep,busybox} usr/bin/setpriv)
files=(usr/share/postgresql usr/share/zoneinfo/{UTC,Etc})
if [[ ${1:-} == databases ]]; then
	programs+=("$pg"/bin/pg_amcheck "$pg"/lib/amcheck.so usr/sbin/mariadbd
		usr/bin/{mariadb,mariadb-admin,mariadb-check,mariadb-dump,my_print_defaults,redis-cli,redis-check-rdb,sqlite3})
	files+=(usr/bin/{mariadb-install-db,redis-server,redis-check-aof} usr/share/mysql/{english,charsets,*.sql})
else
	programs+=(usr/bin/docker-registry usr/sbin/nginx)
fi
libraries=$(for p in "${programs[@]}"; do chroot . /lib64/ld-linux-*.so.* --list "/$p"; done | grep -o '/[^ ]*' | sort -u)
mkdir -p "$work"/image/{etc,tmp,var/lib/nginx,var/run/postgresql,var/lib/postgresql/data}
cp -a --parents "${programs[@]}" "${files[@]}" "$work/image"
for l in $libraries; do
	mkdir -p "$work/image$(dirname "$l")"
	chroot . cat "$l" | install /dev/stdin "$work/image$l" # some links are absolute
done

cd "$work/image"
find "$pg/bin" -type f -exec ln -s /{} usr/bin/ \;
for p in cat chmod cut dirname expr grep head hostname ls mkdir rm sed tail tr uname; do ln -s busybox "bin/$p"; done
printf '%s\n' root:x:0:0::/:/bin/sh postgres:x:999:999::/var/lib/postgresql:/bin/sh >etc/passwd
echo root:x:0: >etc/group
chown -R 999:999 var/run/postgresql var/lib/postgresql
chmod 1777 tmp
cat >entrypoint <<'END'
#!/bin/bash
set -e
export PGDATA=/var/lib/postgresql/data
if [[ $UID == 0 ]]; then
	chown 999:999 $PGDATA
	exec setpriv --reuid 999 --regid 999 --clear-groups "$0"
fi
if [[ ! -s $PGDATA/PG_VERSION ]]; then
	export PGUSER=${POSTGRES_USER:-postgres} PGPASSWORD
	[[ -z $POSTGRES_PASSWORD_FILE ]] || PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
	# Unlike the official image, it requires a password on the socket too if there is one.
	if [[ -n $PGPASSWORD ]]; then
		initdb --auth scram-sha-256 --encoding UTF8 --username "$PGUSER" --pwfile "$POSTGRES_PASSWORD_FILE"
	else
		initdb --auth trust --encoding UTF8 --username "$PGUSER"
	fi
	echo 'host all all all trust' >>$PGDATA/pg_hba.conf
	pg_ctl --wait --options "-c listen_addresses=''" start
	psql -c "CREATE DATABASE $POSTGRES_DB" postgres
	pg_ctl --wait --mode fast stop
fi
exec postgres -h "${LISTEN:-127.0.0.1}"
END
cat >mariadb <<'END'
#!/bin/bash
set -e
options=(--datadir=/var/lib/mysql --user=root --innodb-log-file-size=8M --innodb-buffer-pool-size=32M --skip-name-resolve)
mkdir -p /run/mysqld
if [[ ! -d /var/lib/mysql/mysql ]]; then
	mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db --cross-bootstrap
	mariadbd "${options[@]}" --skip-networking &
	until mariadb-admin ping; do sleep 0.1; done
	check="check'$RANDOM"
	printf '[mariadb-client]\nuser=healthcheck\npassword=%s\n' "$check" >/var/lib/mysql/.my-healthcheck.cnf
	mariadb -e "CREATE DATABASE $MYSQL_DATABASE; CREATE USER healthcheck@localhost IDENTIFIED BY \"$check\";
		ALTER USER root@localhost IDENTIFIED BY '$MYSQL_ROOT_PASSWORD'; SHUTDOWN"
	wait
fi
exec mariadbd "${options[@]}" --bind-address=127.0.0.1
END
chmod +x entrypoint mariadb
tar -cf "$archive.part" .
mv "$archive.part" "$archive"
echo "$archive"
