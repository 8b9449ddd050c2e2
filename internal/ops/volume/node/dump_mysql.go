package node

import "github.com/swarmdr/swarmdr/internal/store/volumes"

var mysqlBuiltInDump = BuiltInDump{
	Commands: volumes.Commands{Dump: mysqlLogin + mysqlDump, Restore: mysqlLogin + mysqlRestore},
	Caution:  "The dump has all users and databases, but not the values of SET PERSIST. Only InnoDB tables are dumped at the same instant.",
}

// ExitNoRootPassword is the exit code of the built-in commands for MySQL if the server refuses root.
const ExitNoRootPassword = 77

// mysqlLogin has the function connect, which finds the server among the processes of the container, and logs in through
// the socket in that server's own options. The variables and the option files of a client may name another server, and
// so may a port on the host's network. Option files are read only if the password in the variables is not enough.
//
// MariaDB's images have only the new names of its programs since version 11. MySQL ignores --print-defaults after
// --no-defaults, and would start a second server without --version.
const mysqlLogin = shellFunctions + `MYSQL_PWD=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)
export MYSQL_PWD PATH="$PATH:/usr/sbin:/usr/libexec"
IFS='
'
program() { command -v "$1" || echo "$2"; }
as_root() {
	command=$1; shift
	"$command" $defaults --protocol=socket --host=localhost --socket="$socket" --user=root \
		--default-character-set=utf8mb4 --max-allowed-packet=1G --skip-force "$@"
}
sql() { as_root "$(program mariadb mysql)" --batch --raw --skip-column-names "$@"; }
read_options() {
	arguments=$(tr '\0' '\n' <"$process/cmdline") || return
	files=$(printf '%s\n' "$arguments" | sed -n '/^--no-defaults$/p; /^--defaults-/p')
	options=$({ "$server" $files --print-defaults --version; printf '%s\n' -- "$arguments"; } | tr '\n' ' ' | sed 's/ --/\n--/g')
}
option() { printf '%s\n' "$options" | sed -n "s/ *\$//; s/^--loose./--/; s/^--$1\$/ON/p; s/^--$1[= ]//p" | tail -n 1; }
find_socket() {
	socket=$(option socket)
	[ -n "$socket" ] || socket=$("$server" --no-defaults --datadir=/dev/null --verbose --help | sed -n 's/^socket  *//p')
	[ -n "$socket" ] && grep -qF " $socket" /proc/net/unix || return
	case $socket in /*) ;; *) socket=$(option datadir)/$socket ;; esac
}
log_in() {
	refused=
	for defaults in --no-defaults ''; do
		answer=$(sql --execute='SELECT @@hostname' 2>&1 </dev/null) &&
			printf '%s\n' "$answer" | grep -xF "$(cat /proc/sys/kernel/hostname)" >/dev/null && [ -d "$process" ] && return
		case $answer in *'ERROR 1045'* | *'ERROR 1698'*) refused=yes ;; esac
	done
	[ -n "$refused" ] && [ -d "$process" ] && exit 77
	return 1
}
connect() {
	for process in /proc/[0-9]*; do
		read -r server <"$process/comm" || continue
		case $server in mysqld | mariadbd) read_options && $1 && find_socket && log_in && return ;; esac
	done 2>/dev/null
	return 1
}
`

const mysqlDump = `connect true || { echo "no server of this container answers on its socket. $answer" >&2; exit 1; }
as_root "$(program mariadb-dump mysqldump)" --all-databases --single-transaction --routines --events --hex-blob --flush-privileges`

// mysqlRestore waits for the final server: the one that initializes a volume has no network, and is not the first process.
// The time in which a client imports the image's init directory does not count. The databases from that directory are dropped,
// because a dump replaces only the tables that it has.
//
// The global settings end with the task, which a restore replaces after the load. A session gets its limit for packets
// when it connects. MariaDB's image has given its health check a new password, which the dump replaces. The last
// statements make the rows durable, because the task may be killed.
const mysqlRestore = `is_final() {
	case $process:$(option skip.networking) in /proc/1:* | *: | *:0 | *:[Oo][Ff][Ff] | *:[Ff]*) ;; *) return 1 ;; esac
}
tries=0
until connect is_final; do
	! is_running 'mysql|mariadb' || tries=0
	[ $((tries += 1)) -lt 600 ] || { echo "no server of this container answers on its socket. $answer" >&2; exit 1; }
	sleep 1
done
datadir=$(sql --execute='SET GLOBAL max_allowed_packet = 1073741824, GLOBAL log_bin_trust_function_creators = ON; SELECT @@datadir' </dev/null) || exit
drops=$(sql --execute="SELECT concat('DROP DATABASE ', q, replace(name, q, concat(q, q)), q, ';')
	FROM (SELECT convert(schema_name USING utf8mb4) COLLATE utf8mb4_bin AS name, char(96 USING utf8mb4) COLLATE utf8mb4_bin AS q FROM information_schema.schemata) AS s
	WHERE name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'ndbinfo') AND name NOT LIKE '#mysql50#%'" </dev/null) || exit
check=$(sed -n 's/^password=//p' "$datadir/.my-healthcheck.cnf" 2>/dev/null | sed "s/[\\\\']/&&/g")
{
	echo 'SET SESSION innodb_strict_mode = OFF /*!80013 , SESSION sql_require_primary_key = OFF */;'
	printf '%s\n' 'SET SESSION foreign_key_checks = OFF;' "$drops"
	cat
	echo "SET SESSION sql_mode = '';"
	[ -z "$check" ] || for host in 127.0.0.1 ::1 localhost; do
		printf "CREATE USER IF NOT EXISTS healthcheck@'%s'; SET PASSWORD FOR healthcheck@'%s' = PASSWORD('%s');\n" $host $host "$check"
	done
	echo 'FLUSH LOCAL TABLES; FLUSH LOCAL ENGINE LOGS;'
} | sql >/dev/null`
