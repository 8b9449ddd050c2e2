package cli

import (
	"fmt"

	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func printKeyReport(s *terminal.Streams, r *keys.Report, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, r)
	}
	fmt.Fprintf(s.Out, "%s: %s\n", r.Source, r.Verdict)
	t := terminal.NewTable(s.Out, "  node key", describeNodeKey(r))
	if r.Fingerprint != "" {
		t.Row("  key", r.Fingerprint+describeGivenKey(r))
	}
	for _, k := range []struct {
		who  string
		what *keys.Known
	}{{"log", r.Log}, {"swarm", r.Swarm}, {"history", r.History}} {
		if k.what != nil {
			t.Row("  "+k.who, formatKnownKey(k.what))
		}
	}
	if r.SwarmError != "" {
		t.Row("  swarm", "not queried: "+r.SwarmError)
	}
	if r.Needs != nil {
		t.Row("  needs", formatNeededKey(r.Needs))
	}
	t.Row("  result", explainKeyVerdict(r))
	return t.Flush()
}

func describeNodeKey(r *keys.Report) string {
	text := "not locked"
	if r.Locked {
		text = "locked"
	}
	if r.NodeKey == nil {
		return text + ", according to the manifest"
	}
	text += fmt.Sprintf(", kek-version %d", r.NodeKey.KEKVersion)
	if r.NodeKey.PendingDEK {
		text += ", the raft log's key is being rotated"
	}
	if r.NodeKey.NeedsRotation {
		text += ", the raft log's key is due for rotation"
	}
	return text
}

func describeGivenKey(r *keys.Report) string {
	text := ""
	switch {
	case r.Locked && r.Opens:
		text = ", matches"
	case r.Locked:
		text = ", does not match"
	}
	if r.Known != nil {
		text += ", first seen " + units.Time(r.Known.FirstSeen)
		if !r.Known.Rotated.IsZero() {
			text += ", rotated " + units.Time(r.Known.Rotated)
		}
	}
	return text
}

func formatKnownKey(k *keys.Known) string {
	if !k.Autolock {
		return fmt.Sprintf("autolock is off, version %d", k.Version)
	}
	return fmt.Sprintf("%s, version %d", k.Fingerprint, k.Version)
}

func formatNeededKey(n *keys.Needs) string {
	text := n.Fingerprint
	for _, path := range n.Escrows {
		text += ", escrow " + path
	}
	return text
}

func explainKeyVerdict(r *keys.Report) string {
	switch r.Verdict {
	case unlock.VerdictCurrent:
		return "this is the swarm's current unlock key"
	case unlock.VerdictOlder:
		return "the swarm now has a newer key. Keep both, because this key does not decrypt newer data"
	case unlock.VerdictOpens:
		return "it is unknown whether the swarm has a newer key"
	case unlock.VerdictNotLocked:
		return "no unlock key is needed"
	case unlock.VerdictMissing:
		return "an unlock key is needed, and none was given"
	}
	return explainWrongKey(r)
}

func explainWrongKey(r *keys.Report) string {
	switch {
	case r.SwarmHas:
		return "this is the swarm's current key, but the source is locked with another key. The manager was down during the rotation, or this copy is older"
	case r.Known != nil:
		return "this is a former key of the swarm, but the source is locked with another key"
	}
	return "this key is not known on this host"
}
