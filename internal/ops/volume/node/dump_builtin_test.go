package node

import (
	"os/exec"
	"strings"
	"testing"
)

func TestPostgresLoginVariables(t *testing.T) {
	for variables, want := range map[string]string{
		"POSTGRES_USER=app POSTGRES_PASSWORD=a":                                        "app:a",
		"POSTGRES_PASSWORD=a POSTGRESQL_USERNAME=client":                               "postgres:a",
		"POSTGRESQL_PASSWORD=a":                                                        "postgres:a",
		"POSTGRESQL_PASSWORD=a POSTGRESQL_POSTGRES_PASSWORD=b":                         "postgres:a",
		"POSTGRESQL_USERNAME=app POSTGRESQL_PASSWORD=a":                                "app:a",
		"POSTGRESQL_USERNAME=app POSTGRESQL_PASSWORD=a POSTGRESQL_POSTGRES_PASSWORD=b": "postgres:b",
		"POSTGRES_USER=app POSTGRES_PASSWORD=a POSTGRES_POSTGRES_PASSWORD=b":           "postgres:b",
	} {
		cmd := exec.Command("sh", "-ec", postgresLogin+`printf %s "$PGUSER:$PGPASSWORD"`)
		cmd.Env = strings.Fields(variables)
		if got, err := cmd.CombinedOutput(); string(got) != want {
			t.Errorf("%s: got %q (%v), want %q", variables, got, err, want)
		}
	}
}

// TestLoadWaitsForTheImport replaces the programs with functions, because a real import would take ten minutes.
func TestLoadWaitsForTheImport(t *testing.T) {
	const server = `seconds=0
sleep() { seconds=$((seconds + 1)); }
is_running() { [ $seconds -lt $IMPORT ]; }
connect() { [ $seconds -ge 2000 ] && exit 0; }
pg_isready() { connect; }
`
	for name, script := range map[string]string{MySQL: mysqlLogin + server + mysqlRestore, PostgreSQL: postgresLogin + server + postgresRestore} {
		for seconds, connects := range map[string]bool{"1990": true, "0": false} {
			cmd := exec.Command("sh", "-c", script)
			cmd.Env = []string{"IMPORT=" + seconds}
			if out, err := cmd.CombinedOutput(); (err == nil) != connects {
				t.Errorf("%s after an import of %s s: %v: %s", name, seconds, err, out)
			}
		}
	}
}

func TestFailedDropEndsTheLoad(t *testing.T) {
	const server = `sql() { case $1 in *foreign_key_checks*) echo "$ANSWER" >&2; return 1 ;; *) echo DROP ;; esac; }
`
	for answer, continues := range map[string]bool{
		"ERROR 1010 (HY000) at line 1: Error dropping database (can't rmdir './shop', errno: 39)":    true,
		"ERROR 1009 (HY000) at line 1: Error dropping database (can't delete './shop/t', errno: 13)": false,
		"ERROR 2013 (HY000) at line 1: Lost connection to server during query":                       false,
	} {
		cmd := exec.Command("sh", "-c", mysqlLogin+server+mysqlDrop)
		cmd.Env = []string{"ANSWER=" + answer}
		if out, err := cmd.CombinedOutput(); (err == nil) != continues || strings.Contains(string(out), answer) == continues {
			t.Errorf("after %q: %v: %s", answer, err, out)
		}
	}
}
