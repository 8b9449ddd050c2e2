package node

import "github.com/swarmdr/swarmdr/internal/store/volumes"

// BuiltInDump is a built-in dump of a whole database server. Its commands need only the programs and the variables of
// the official image.
type BuiltInDump struct {
	volumes.Commands
	// Caution describes what the dump lacks.
	Caution string
}

// BuiltInDumpFor returns the built-in dump for a Database.Name.
func BuiltInDumpFor(name string) (o BuiltInDump, exists bool) {
	o, exists = map[string]BuiltInDump{
		PostgreSQL: {Commands: volumes.Commands{Restore: postgresLogin + postgresRestore}}, // for the dumps of earlier versions
		MySQL:      mysqlBuiltInDump,
	}[name]
	return o, exists
}

// shellFunctions has setting, which prints the first of some variables that is set, or the contents of its _FILE form.
// is_running reports whether a process has one of some names. Without a limit while psql imports the image's init directory,
// await waits for the server on TCP, because the temporary server that initializes a volume has only a Unix socket.
const shellFunctions = `setting() {
	for name; do
		eval "value=\${$name:-} file=\${${name}_FILE:-}"
		if [ -n "$value" ]; then printf %s "$value"; return; elif [ -n "$file" ]; then cat "$file"; return; fi
	done
}
is_running() { cat /proc/[0-9]*/comm 2>/dev/null | grep -xE "$1" >/dev/null; }
await() {
	tries=0
	until "$@" >/dev/null 2>&1; do
		! is_running 'psql|pg_restore' || tries=0
		[ $((tries += 1)) -lt 600 ] || { echo "the server does not listen on 127.0.0.1" >&2; exit 1; }
		sleep 1
	done
}
`

const (
	// A database may share its variables with its clients. They must not lead a command to another server.
	// In Bitnami's image only postgres is a superuser. Its password has a variable of its own if there is another user.
	postgresLogin = shellFunctions + `unset PGHOST PGHOSTADDR PGSERVICE PGSERVICEFILE PGDATABASE PGOPTIONS PGTARGETSESSIONATTRS
PGUSER=$(setting POSTGRES_USER) PGPASSWORD=$(setting POSTGRES_PASSWORD)
[ -n "$PGUSER$PGPASSWORD" ] || PGUSER=$(setting POSTGRESQL_USERNAME POSTGRESQL_USER) PGPASSWORD=$(setting POSTGRESQL_PASSWORD)
superuser_password=$(setting POSTGRESQL_POSTGRES_PASSWORD POSTGRES_POSTGRES_PASSWORD)
has_superuser() { [ "${PGUSER:-postgres}" = postgres ] && [ -n "$PGPASSWORD" ]; }
if [ -n "$superuser_password" ] && ! has_superuser; then
	PGUSER=postgres PGPASSWORD=$superuser_password
fi
export PGUSER="${PGUSER:-postgres}" PGPASSWORD
`
	// The new server has the superuser already, which can be neither dropped nor created. The databases from the image's init
	// directory are dropped, because the dump replaces only those that it has.
	postgresRestore = `await pg_isready -h 127.0.0.1 -d postgres
load() { psql --no-password --no-psqlrc --quiet --set ON_ERROR_STOP=1 --dbname postgres >/dev/null; }
printf '%s\n' "SELECT format('DROP DATABASE %I', datname) FROM pg_database WHERE NOT datistemplate AND datname <> 'postgres'" '\gexec' | load || exit
LC_ALL=C sed -e '/^\\connect /,$b' -e '/^DROP ROLE /d' \
	-e 's/^CREATE ROLE .*;$/DO $swarmdr$BEGIN & EXCEPTION WHEN duplicate_object THEN END$swarmdr$;/' | load`
)
