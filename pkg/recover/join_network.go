package recover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// ErrJoinBlocked is returned by Run if a joining host and the managers seem unable to reach each other.
var ErrJoinBlocked = errors.New("a firewall is the likely cause")

// explainJoin adds the connection that has probably failed to the error of a join. dockerd passes the errors of
// gRPC on as text, which often names neither a host nor a port.
func explainJoin(err error, name string, j Join) error {
	if err == nil || errors.Is(err, ErrPortHeld) || errors.Is(err, ErrCAUnavailable) || errors.Is(err, errLeaderless) || errors.Is(err, errManagerStopped) {
		return err
	}
	mentions := func(texts ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
	}
	switch {
	case mentions("prospective new cluster member"):
		return fmt.Errorf("%w. The leader cannot reach %s at %s, and %w. If %[2]s has another address, add --manager-addr %[2]s=ADDRESS",
			err, name, describePort(j.Advertise, "its host"), ErrJoinBlocked)
	case errors.Is(err, ErrTimeout), mentions("code = Unavailable", "code = DeadlineExceeded", "deadline exceeded"):
		return fmt.Errorf("%w. Check that %s can reach %s, because %w",
			err, name, describePort(j.Remote, "the leader"), ErrJoinBlocked)
	}
	return err
}

// describePort uses the fallback for the host if addr is empty.
func describePort(addr, fallback string) string {
	host, port := hostport.Split(addr)
	return fmt.Sprintf("port %s/tcp of %s", cmp.Or(port, hostport.DefaultPort), cmp.Or(host, fallback))
}
