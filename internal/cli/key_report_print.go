package cli

import (
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func (r *keyReport) print(s *terminal.Streams, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, r)
	}
	fmt.Fprintf(s.Out, "%s: %s\n", r.Source, r.Verdict)
	t := terminal.NewTable(s.Out, "  node key", r.nodeKeyWords())
	if r.Fingerprint != "" {
		t.Row("  key", r.Fingerprint+r.opensWords())
	}
	for _, k := range []struct {
		who  string
		what *jsonKnown
	}{{"log", r.Log}, {"swarm", r.Swarm}, {"history", r.History}} {
		if k.what != nil {
			t.Row("  "+k.who, k.what.words())
		}
	}
	if r.SwarmError != "" {
		t.Row("  swarm", "not asked: "+r.SwarmError)
	}
	if r.Needs != nil {
		t.Row("  needs", r.Needs.words())
	}
	t.Row("  so", r.sentence())
	return t.Flush()
}

func (r *keyReport) nodeKeyWords() string {
	words := "not locked"
	if r.Locked {
		words = "locked"
	}
	if r.NodeKey == nil {
		return words + ", the manifest says"
	}
	words += fmt.Sprintf(", kek-version %d", r.NodeKey.KEKVersion)
	if r.NodeKey.PendingDEK {
		words += ", the raft log's key is being rotated"
	}
	if r.NodeKey.NeedsRotation {
		words += ", the raft log's key is due for rotation"
	}
	return words
}

func (r *keyReport) opensWords() string {
	words := ""
	switch {
	case r.Locked && r.Opens:
		words = ", opens it"
	case r.Locked:
		words = ", does not open it"
	}
	if r.Known != nil {
		words += ", first seen " + r.Known.FirstSeen.Format(time.DateTime)
		if !r.Known.Rotated.IsZero() {
			words += ", rotated " + r.Known.Rotated.Format(time.DateTime)
		}
	}
	return words
}

func (k *jsonKnown) words() string {
	if !k.Autolock {
		return fmt.Sprintf("autolock is off, version %d", k.Version)
	}
	return fmt.Sprintf("%s, version %d", k.Fingerprint, k.Version)
}

func (n *jsonNeeds) words() string {
	words := n.Fingerprint
	for _, path := range n.Escrows {
		words += ", escrow " + path
	}
	return words
}

func (r *keyReport) sentence() string {
	switch r.Verdict {
	case unlock.VerdictCurrent:
		return "this is the swarm's current unlock key"
	case unlock.VerdictOlder:
		return "the swarm now has a newer key: keep both, this one opens nothing newer"
	case unlock.VerdictOpens:
		return "it is unknown whether the swarm has a newer key"
	case unlock.VerdictNotLocked:
		return "no unlock key is needed"
	case unlock.VerdictMissing:
		return "an unlock key is needed, and none was given"
	}
	return r.wrongWords()
}

func (r *keyReport) wrongWords() string {
	switch {
	case r.SwarmHas:
		return "this is the swarm's current key, but another key locks this: the manager was down during the rotation, or this copy is older"
	case r.Known != nil:
		return "the swarm had this key once, but this is locked with another"
	}
	return "this key is not known here"
}
