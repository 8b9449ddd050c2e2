package lease

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// The labels of the config. A lease without a nonce is free.
const (
	labelOwner   = "owner"
	labelHost    = "host"
	labelPurpose = "purpose"
	labelNode    = "node"
	labelTTL     = "ttl"
	labelSince   = "since"
	labelRenewed = "renewed"
	labelNonce   = "nonce"
)

// Holder describes the holder of the lease in the swarm. Its times are from the
// holder's own clock. Use them to inform people and for estimates, never for
// decisions.
type Holder struct {
	Owner   string // node ID
	Host    string
	Purpose string
	// Node is the ID of the manager that is being stopped, empty for none.
	Node    string
	TTL     time.Duration
	Since   time.Time
	Renewed time.Time
	Nonce   string // random, new for each acquisition
}

// Free reports whether nobody holds the lease.
func (h Holder) Free() bool { return h.Nonce == "" }

// String describes the holder for people.
func (h Holder) String() string {
	if h.Free() {
		return "nobody holds it"
	}
	text := "held by " + cmp.Or(h.Host, h.Owner)
	if h.Purpose != "" {
		text += " for " + h.Purpose
	}
	if !h.Since.IsZero() {
		text += " since " + units.Timestamp(h.Since)
	}
	return text
}

func (h Holder) labels() map[string]string {
	return map[string]string{
		labelOwner: h.Owner, labelHost: h.Host, labelPurpose: h.Purpose, labelNode: h.Node,
		labelTTL: h.TTL.String(), labelSince: stamp(h.Since), labelRenewed: stamp(h.Renewed), labelNonce: h.Nonce,
	}
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// ParseHolder reads the labels of the lease. It ignores unreadable times, and
// replaces an unreadable TTL by the longest one.
func ParseHolder(labels map[string]string) Holder {
	ttl, err := time.ParseDuration(labels[labelTTL])
	if err != nil || ttl <= 0 {
		ttl = TTLRaised
	}
	since, _ := time.Parse(time.RFC3339Nano, labels[labelSince])
	renewed, _ := time.Parse(time.RFC3339Nano, labels[labelRenewed])
	return Holder{
		Owner: labels[labelOwner], Host: labels[labelHost], Purpose: labels[labelPurpose], Node: labels[labelNode],
		TTL: ttl, Since: since, Renewed: renewed, Nonce: labels[labelNonce],
	}
}

// HeldError names the holder of the lease. It wraps ErrHeld.
type HeldError struct{ Holder Holder }

func (e *HeldError) Error() string { return fmt.Sprintf("the lease is %s", e.Holder) }

// Unwrap returns ErrHeld.
func (e *HeldError) Unwrap() error { return ErrHeld }

// Token identifies one acquisition of the lease. It is not a secret: anyone who can read the swarm's
// configs can read the labels.
type Token struct{ Owner, Nonce string }

// String returns OWNER:NONCE, the format of ParseToken.
func (t Token) String() string { return t.Owner + ":" + t.Nonce }

// ParseToken reads OWNER:NONCE.
func ParseToken(s string) (Token, error) {
	owner, nonce, _ := strings.Cut(s, ":")
	if owner == "" || nonce == "" || strings.Contains(nonce, ":") {
		return Token{}, errors.New("parse lease: expected OWNER:NONCE")
	}
	return Token{Owner: owner, Nonce: nonce}, nil
}
