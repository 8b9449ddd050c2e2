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

// mysqlDump names the databases if one differs from sys only by case, because --all-databases would skip it.
const mysqlDump = `connect true || { echo "no server of this container answers on its socket. $answer" >&2; exit 1; }
names=$(sql --execute='SHOW DATABASES' </dev/null) || exit
names=$(printf '%s\n' "$names" | grep -vx sys | grep -vixE 'information_schema|performance_schema')
set -f -- --all-databases
if printf '%s\n' "$names" | grep -ix sys >/dev/null; then
	set -- --databases -- $names
fi
as_root "$(program mariadb-dump mysqldump)" --single-transaction --routines --events --hex-blob --flush-privileges "$@"`

// mysqlDrop drops the databases from the image's init directory, because a dump replaces only the tables that it has.
//
// MariaDB lists each directory in $datadir as a database, and DROP DATABASE deletes files by their extension. So a
// directory with a mount loses only the tables that are newer than the server's own. Any other directory that cannot
// be removed, which is error 1010, loses all its tables. MySQL has dropped none of them when it reports that error.
const mysqlDrop = `set -f
top=$(cd -P "$datadir" 2>/dev/null && pwd) || top=${datadir%/}
mounts=$(for path in $(cut -d ' ' -f 2 /proc/mounts); do
	path=$(printf %b "$path")
	printf '%s\n' "${path#"$top"/}"
done | cut -d / -f 1 | grep -xE '[[:alnum:]_@]+' | tr '\n' ,)
q=$(printf '\140')
quoted() { echo "concat('$q', replace($1, '$q', '$q$q'), '$q')"; }
has_mount() { echo "find_in_set(cast(/*M! convert( */ $1 /*M! USING filename) */ AS binary), '$mounts')"; }
is_custom() {
	echo "cast($1 AS binary) NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'ndbinfo') AND $1 NOT LIKE '#mysql50#%'"
}
drop() {
	statements=$(sql --execute="$1" </dev/null) || exit
	for statement in $statements; do
		answer=$(sql --execute="SET SESSION foreign_key_checks = OFF; $statement" 2>&1 </dev/null) && continue
		case $answer in *'ERROR 1010 ('*) ;; *) printf '%s\n' "$answer" >&2; exit 1 ;; esac
	done
}
drop "SELECT concat('DROP DATABASE ', $(quoted schema_name)) FROM information_schema.schemata
	WHERE $(is_custom schema_name) AND NOT $(has_mount schema_name)"
initialized="SELECT min(create_time) FROM information_schema.tables WHERE table_schema = 'mysql' AND table_name = 'db'"
drop "SELECT concat(if(table_type = 'VIEW', 'DROP VIEW ', 'DROP TABLE '), $(quoted table_schema), '.', $(quoted table_name))
	FROM information_schema.tables
	WHERE $(is_custom table_schema) AND (NOT $(has_mount table_schema) OR create_time >= ($initialized))"
`

// mysqlRestore waits for the final server: the one that initializes a volume has no network, and is not the first process.
// The time in which a client imports the image's init directory does not count.
//
// The global settings end with the task, which a restore replaces after the load. A session gets its limit for packets
// when it connects. A dump drops each routine before it creates it, and automatic_sp_privileges would then revoke the grants
// that are loaded already. MariaDB's image has given its health check a new password, which the dump replaces. The last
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
datadir=$(sql --execute='SET GLOBAL max_allowed_packet = 1073741824, GLOBAL log_bin_trust_function_creators = ON,
	GLOBAL automatic_sp_privileges = OFF; SELECT @@datadir' </dev/null) || exit
` + mysqlDrop + `check=$(sed -n 's/^password=//p' "$datadir/.my-healthcheck.cnf" 2>/dev/null | sed "s/[\\\\']/&&/g")
{
	echo 'SET SESSION innodb_strict_mode = OFF /*!80013 , SESSION sql_require_primary_key = OFF */;'
	cat
	echo "SET SESSION sql_mode = '';"
	[ -z "$check" ] || for host in 127.0.0.1 ::1 localhost; do
		printf "CREATE USER IF NOT EXISTS healthcheck@'%s'; SET PASSWORD FOR healthcheck@'%s' = PASSWORD('%s');\n" $host $host "$check"
	done
	echo 'FLUSH LOCAL TABLES; FLUSH LOCAL ENGINE LOGS;'
} | sql >/dev/null`
