package lease

import (
	"context"
	"crypto/rand"
	"errors"
	"time"
)

// slotPrefix begins the name of the config that holds the last slot of a
// schedule. The schedule's name follows.
const slotPrefix = "swarmdr-slot-"

const labelSlot = "slot"

// Claim reports whether the caller, given by its node ID, runs this slot of the schedule. Exactly one
// caller in the whole swarm gets true, once. A slot older than the last claimed slot cannot be
// claimed, unless that claim was made too early. by is the owner of the slot, if known. After an error
// the slot may be unclaimed: claim it again, or skip it.
func Claim(ctx context.Context, s Store, schedule string, slot time.Time, owner string) (claimed bool, by string, err error) {
	labels := map[string]string{labelSlot: stamp(slot), labelOwner: owner, labelNonce: rand.Text()}
	var last error
	for range maxClaimAttempts {
		has, err := claim(ctx, s, slotPrefix+schedule, slot, labels)
		if err == nil {
			return has[labelNonce] == labels[labelNonce], has[labelOwner], nil
		}
		last = err
		if ctx.Err() != nil {
			break
		}
	}
	return false, "", last
}

// maxClaimAttempts allows for lost answers and for others that claim at the same time.
// By then one of them has the slot.
const maxClaimAttempts = 4

// maxClaimLead is how far a claimed slot may be in the future by our clock. A later
// one was claimed by a manager with a wrong clock, and would block the schedule
// until then.
const maxClaimLead = 10 * time.Minute

// claim returns the labels of the slot's owner.
func claim(ctx context.Context, s Store, name string, slot time.Time, labels map[string]string) (map[string]string, error) {
	o, err := s.ReadLabels(ctx, name)
	if errors.Is(err, ErrNotExist) {
		return labels, s.CreateLabels(ctx, name, labels)
	}
	if err != nil {
		return nil, err
	}
	last, err := time.Parse(time.RFC3339Nano, o.Labels[labelSlot])
	if err == nil && !last.Before(slot) && time.Until(last) <= maxClaimLead {
		return o.Labels, nil
	}
	o.Labels = labels
	return labels, s.UpdateLabels(ctx, o)
}
