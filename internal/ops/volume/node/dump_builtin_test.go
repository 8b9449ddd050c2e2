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
