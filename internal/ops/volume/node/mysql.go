package node

import "github.com/swarmdr/swarmdr/internal/store/volumes"

var mysqlOnline = Online{
	Commands: volumes.Commands{Dump: mysqlLogin + mysqlDump, Restore: mysqlLogin + mysqlRestore},
	Caution:  "The dump has all users and databases, but only InnoDB tables are dumped at the same instant.",
}

const (
	// MariaDB's images have only the new names of its programs since version 11.
	mysqlLogin = shellFunctions + `MYSQL_PWD=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)
export MYSQL_PWD
program() { command -v "$1" || echo "$2"; }
`
	mysqlDump = `exec "$(program mariadb-dump mysqldump)" --user=root --all-databases --single-transaction --routines --events \
	--hex-blob --flush-privileges --max-allowed-packet=1G`
	// MariaDB's image has given its health check a new password, which the dump replaces.
	mysqlRestore = `await "$(program mariadb-admin mysqladmin)" --host=127.0.0.1 --user=root ping
check=$(sed -n 's/^password=//p' /var/lib/mysql/.my-healthcheck.cnf 2>/dev/null | sed "s/[\\\\']/&&/g")
{
	cat
	[ -z "$check" ] || for host in 127.0.0.1 ::1 localhost; do
		printf "CREATE USER IF NOT EXISTS healthcheck@'%s'; SET PASSWORD FOR healthcheck@'%s' = PASSWORD('%s');\n" $host $host "$check"
	done
} | "$(program mariadb mysql)" --user=root --max-allowed-packet=1G`
)
