package volume

import (
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

var ErrNoRootPassword = errors.New("no variable of its container has root's password")

// LacksRootPassword reports whether the server has refused a built-in command for the backup b.
func LacksRootPassword(b *volumes.Backup, err error) bool {
	exit, _ := errors.AsType[engine.ExitError](err)
	return b.BuiltInDump == node.MySQL && exit.Code == node.ExitNoRootPassword
}

// RootPasswordCommands also remove each variable that the official images would prefer to the new one, or refuse beside it.
func RootPasswordCommands(service string) string {
	return fmt.Sprintf("`docker secret create %s-root PASSWORDFILE` and `docker service update --detach"+
		" --env-rm MYSQL_RANDOM_ROOT_PASSWORD --env-rm MYSQL_ROOT_PASSWORD --env-rm MARIADB_RANDOM_ROOT_PASSWORD"+
		" --env-rm MARIADB_ROOT_PASSWORD --env-rm MARIADB_ROOT_PASSWORD_FILE --env-rm MARIADB_ROOT_PASSWORD_HASH"+
		" --secret-add %[1]s-root --env-add MYSQL_ROOT_PASSWORD_FILE=/run/secrets/%[1]s-root %[1]s`", service)
}
