# Starts MariaDB or MySQL with these arguments, as the official images do. SOCKET repeats the server's socket.
set -e
server=$(command -v mariadbd || command -v mysqld)
set -- "$@" --datadir=/var/lib/mysql --user=root --innodb-buffer-pool-size=64M --performance-schema=OFF --skip-name-resolve
mkdir -p /run/mysqld /var/lib/mysql

if [ ! -d /var/lib/mysql/mysql ]; then
	password=$MYSQL_ROOT_PASSWORD
	[ -z "$MYSQL_ROOT_PASSWORD_FILE" ] || password=$(cat "$MYSQL_ROOT_PASSWORD_FILE")
	[ -z "$MYSQL_RANDOM_ROOT_PASSWORD" ] || password=generated
	case $server in
	*/mariadbd) mariadb-install-db --no-defaults --datadir=/var/lib/mysql --innodb-log-file-size=16M --auth-root-authentication-method=normal --skip-test-db --cross-bootstrap ;;
	*) "$server" "$@" --initialize-insecure ;;
	esac
	"$server" "$@" --skip-networking &
	sql() { "$(command -v mariadb || command -v mysql)" --no-defaults --protocol=socket --host=localhost --socket="$SOCKET" --user=root -e "$1"; }
	until sql 'SELECT 1'; do sleep 0.2; done
	sleep 2 # a load must not begin now
	case $server in */mariadbd)
		check="check'$RANDOM"
		printf '[mariadb-client]\nuser=healthcheck\npassword=%s\n' "$check" >/var/lib/mysql/.my-healthcheck.cnf
		sql "CREATE USER healthcheck@localhost IDENTIFIED BY \"$check\""
		;;
	esac
	sql 'CREATE DATABASE wordpress'
	[ ! -e /init.sql ] || sql "USE wordpress; $(cat /init.sql)"
	sql "CREATE USER IF NOT EXISTS root@'127.0.0.1'; GRANT ALL ON *.* TO root@'127.0.0.1' WITH GRANT OPTION;
		ALTER USER root@'127.0.0.1' IDENTIFIED BY '$password';
		ALTER USER root@localhost IDENTIFIED BY '$password'; SHUTDOWN"
	wait
	sleep 1
fi

# A server that writes nothing needs no pause, and so gets no dump.
while sleep 0.05; do echo $RANDOM >/var/lib/mysql/writes; done &
exec "$server" "$@"
