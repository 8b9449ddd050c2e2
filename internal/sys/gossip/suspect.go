package gossip

import (
	"context"
	"slices"
)

// Suspect makes a node, at HOST:PORT, suspect the members at some IP addresses, as it would after a failed probe.
// It then no longer passes them on to its peers. A member that still runs refutes the suspicion.
func Suspect(ctx context.Context, node string, addrs []string, keys [][]byte) error {
	theirs, err := requestState(ctx, node, keys, keys)
	if err != nil {
		return err
	}
	var suspects []member
	for _, m := range theirs.alive {
		if slices.Contains(addrs, m.addr()) {
			m["State"] = stateSuspect
			suspects = append(suspects, m)
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	message, err := encodeState(theirs.key, suspects)
	if err == nil {
		_, err = exchange(ctx, node, message, keys)
	}
	return err
}
