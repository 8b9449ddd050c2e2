package portforward

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// chain has a fixed name, so that the next call removes what a killed one has left.
const chain = "SWARMDR-DIVERT"

// Divert sends this host's new TCP connections to a port to the address to, unless they are meant for one
// of the addresses in except. It continues until done returns true or an error, or ctx is done. Run
// cannot do this for a port on which this host itself listens. Divert needs root and iptables.
func Divert(ctx context.Context, port, to string, except []string, done func() (bool, error)) (err error) {
	program := "iptables"
	if strings.Contains(to, ":") {
		program = "ip6tables"
	}
	run := func(args ...string) error {
		out, err := exec.CommandContext(context.WithoutCancel(ctx), program, append([]string{"--wait", "10", "--table", "nat"}, args...)...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s %s: %w: %s", program, args[0], err, strings.TrimSpace(string(out)))
		}
		return nil
	}
	jump := []string{"OUTPUT", "--protocol", "tcp", "--dport", port, "--jump", chain}
	remove := func() error {
		_ = run(append([]string{"--delete"}, jump...)...) // if the jump stays, the chain cannot be deleted
		return errors.Join(run("--flush", chain), run("--delete-chain", chain))
	}
	_ = remove() // usually there is nothing to remove
	if err := run("--new-chain", chain); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	for _, addr := range except {
		if strings.Contains(addr, ":") == strings.Contains(to, ":") {
			err = errors.Join(err, run("--append", chain, "--destination", addr, "--jump", "RETURN"))
		}
	}
	err = errors.Join(err, run("--append", chain, "--protocol", "tcp", "--jump", "DNAT", "--to-destination", net.JoinHostPort(to, port)))
	if err == nil {
		err = run(append([]string{"--insert"}, jump...)...)
	}
	if err != nil {
		return err
	}
	return await.Until(ctx, 500*time.Millisecond, done)
}
