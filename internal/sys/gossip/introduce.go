package gossip

import (
	"context"
	"errors"
	"fmt"
)

// ErrOtherKeys means that a node cannot decrypt the manager's gossip. It keeps its keys until its
// dockerd restarts.
var ErrOtherKeys = errors.New("it has other gossip keys")

// errOutdated passes within seconds, when the node has probed the old member.
var errOutdated = errors.New("it has not yet noticed that a member was replaced")

// Introduce makes a node and a manager exchange their gossip state, as each pair of peers does every 30
// seconds. A worker dials only the managers that it knew when it started, so the two may never meet
// otherwise. Both addresses are HOST:PORT, and keys are the swarm's gossip keys.
//
// It passes each side's state on unchanged, and adds nothing of its own to the gossip.
func Introduce(ctx context.Context, manager, node string, keys [][]byte) error {
	ours, err := requestState(ctx, manager, keys, keys)
	if errors.Is(err, ErrOtherKeys) {
		return errors.New("the manager accepts none of the known gossip keys")
	} else if err != nil {
		return err
	}
	theirs, err := requestState(ctx, node, [][]byte{ours.key}, keys)
	if err != nil {
		return err
	}
	// dockerd takes the member that it hears of last for the current one at an address, and ignores the
	// other until that restarts (libnetwork networkdb, purgeReincarnation; seen on 20.10.24).
	for name, old := range theirs.alive {
		for _, current := range ours.alive {
			if ours.alive[name] == nil && current.addr() == old.addr() {
				return fmt.Errorf("%s: %w", node, errOutdated)
			}
		}
	}
	if theirs, err = exchange(ctx, node, ours.message, keys); err == nil {
		_, err = exchange(ctx, manager, theirs.message, keys)
	}
	return err
}

// requestState sends an empty state, with each of the keys in try until one is accepted.
func requestState(ctx context.Context, addr string, try, keys [][]byte) (s *state, err error) {
	err = ErrOtherKeys
	for i := 0; i < len(try) && errors.Is(err, ErrOtherKeys); i++ {
		var request []byte
		if request, err = encodeState(try[i], nil); err == nil {
			s, err = exchange(ctx, addr, request, keys)
		}
	}
	return s, err
}
