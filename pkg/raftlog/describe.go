package raftlog

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/pkg/raftlog/internal/wire"
)

const (
	maxPhrases = 6  // phrases for one update
	shortValue = 40 // longest value that is shown, in bytes

)

// Describe summarizes an action in the terms of Docker's commands: "service web: image nginx:1.27 ->
// nginx:1.29, replicas 3 -> 5". It omits churn such as versions and times; "touched" means that
// nothing else changed. before is the object before the change, the zero Object if unknown. The text
// is one line of printable characters without secrets.
func Describe(before Object, a Action) string {
	return printable(subject(before, a.Object) + ": " + cmp.Or(describeAction(before, a), "touched"))
}

// IsChurn reports whether an action changes only what [Describe] omits.
func IsChurn(before Object, a Action) bool { return describeAction(before, a) == "" }

// Describe is [Describe] with the object in the state as before.
func (st *State) Describe(a Action) string {
	before := Object{}
	if at := rank(a.Object.Kind); at >= 0 && a.Op == Update {
		if o, ok := st.tables[at][a.Object.ID]; ok {
			before.raw = o.raw
		}
	}
	return Describe(before, a)
}

func subject(before, after Object) string {
	for _, name := range []string{after.Name, before.Name, after.ID} {
		if name != "" {
			return string(after.Kind) + " " + name
		}
	}
	return string(after.Kind)
}

// describeAction returns "" for an update that changed only churn.
func describeAction(before Object, a Action) string {
	at := rank(a.Object.Kind)
	switch {
	case a.Op == Remove:
		return "removed"
	case a.Op == Create:
		return "created" + summary(a.Object)
	case len(before.raw) == 0 || at < 0:
		return "updated" + summary(a.Object)
	}
	if a.Object.Kind == KindTask {
		if text := compare(at, progressFields(before.raw), before, a); text != "" {
			return text
		}
	}
	return compare(at, nil, before, a)
}

func compare(at int, fields wire.Fields, before Object, a Action) string {
	changes, err := kinds[at].shape().ChangesIn(fields, before.raw, a.Object.raw, false)
	if err != nil {
		return "updated, its fields cannot be compared: " + err.Error()
	}
	d := describer{kind: a.Object.Kind, after: a.Object.raw}
	for i := range changes {
		d.add(&changes[i])
	}
	return d.sentence()
}

type describer struct {
	kind  Kind
	after []byte
	// known has special phrases, other has generic ones with the field names. Both
	// keep the first few, and more counts the rest. seen prevents duplicates.
	known, other []string
	more         int
	seen         map[string]bool
	// hasState means that a phrase describes the new state of a task.
	hasState bool
}

func (d *describer) add(c *wire.Change) {
	if d.isChurn(c) {
		return
	}
	path := strings.Join(c.Path, ".")
	phrase, known := d.phrase(path, c)
	switch {
	case !known:
		d.other = d.keep(d.other, setPhrase(path, c))
	case phrase != "" && !d.seen[phrase]:
		if d.seen == nil {
			d.seen = map[string]bool{}
		}
		d.seen[phrase] = true
		d.known = d.keep(d.known, phrase)
	}
}

func (d *describer) keep(some []string, phrase string) []string {
	if len(some) == maxPhrases {
		d.more++
		return some
	}
	return append(some, phrase)
}

// isChurn covers the most frequent changes, reports of the agents, so that they
// add little time.
func (d *describer) isChurn(c *wire.Change) bool {
	if d.kind == KindTask && c.Path[0] == "status" && len(c.Path) > 1 {
		return c.Path[1] != "state" && c.Path[1] != "err"
	}
	return c.Path[0] == "meta"
}

// phrase returns "" and true for churn.
func (d *describer) phrase(path string, c *wire.Change) (phrase string, known bool) {
	if phrase, known = annotationPhrase(path, c); known {
		return phrase, true
	}
	switch d.kind {
	case KindService:
		return servicePhrase(path, c)
	case KindTask:
		return d.taskPhrase(path, c)
	case KindNode:
		return d.nodePhrase(path, c)
	case KindNetwork:
		return d.networkPhrase(c)
	case KindCluster:
		return clusterPhrase(path, c)
	case KindVolume:
		return volumePhrase(path, c)
	}
	return "", false
}

// sentence puts the special phrases first.
func (d *describer) sentence() string {
	all := append(d.known, d.other...)
	shown := min(len(all), maxPhrases)
	if more := len(all) - shown + d.more; more == 1 {
		all = append(all[:shown], "and 1 more field")
	} else if more > 1 {
		all = append(all[:shown], fmt.Sprintf("and %d more fields", more))
	}
	return strings.Join(all, ", ")
}

// annotationPhrase describes fields that all kinds of objects have.
func annotationPhrase(path string, c *wire.Change) (phrase string, known bool) {
	if path == "spec.annotations.name" {
		return "renamed " + arrow(c, "none"), true
	}
	if key, ok := strings.CutPrefix(path, "spec.annotations.labels."); ok {
		return setPhrase("label "+key, c), true
	}
	if path == "pendingDelete" {
		return "to be removed", true
	}
	return "", false
}

// printable escapes characters that would break a line or move the cursor. Host
// names come from the nodes, errors from containers.
func printable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, notPrintable) {
		return text
	}
	var b strings.Builder
	for _, r := range text { // invalid UTF-8 becomes U+FFFD
		if notPrintable(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func notPrintable(r rune) bool {
	if r < 0x80 {
		return r < ' ' || r == 0x7f
	}
	return !unicode.IsPrint(r)
}
