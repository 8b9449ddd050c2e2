package logview

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Change is something that a user did to the swarm.
type Change struct {
	Index uint64
	At    time.Time
	Text  string
}

const (
	// maxChanges limits the answer of RecentChanges.
	maxChanges = 50
	// recentEntries is how many entries RecentChanges reads. Most are task updates and
	// node reports.
	recentEntries = 2000
	// ownPrefix begins the names of the objects that swarmdr keeps in the swarm.
	ownPrefix = "swarmdr-"
)

// RecentChanges returns the latest changes that users made, newest first.
func RecentChanges(ctx context.Context, log *raftlog.Log) ([]Change, error) {
	from := log.FirstIndex()
	if last := log.LastIndex(); last > recentEntries {
		from = max(from, last-recentEntries)
	}
	p := &changesPrinter{all: []Change{}}
	v := newViewer(&Filter{From: from, Kinds: []string{"service", "network", "secret", "config", "cluster", KindMember}}, p)
	if err := v.startAt(log, from); err != nil {
		return nil, err
	}
	if err := v.walk(ctx, log, from, v.show); err != nil {
		return nil, err
	}
	slices.Reverse(p.all)
	return p.all, nil
}

type changesPrinter struct{ all []Change }

func (p *changesPrinter) header() error        { return nil }
func (p *changesPrinter) prepare(*entry) error { return nil }

// describe blanks the sentences about churn, automatic updates and swarmdr's own objects.
func (p *changesPrinter) describe(e *entry, r *replay) error {
	for n, i := range e.passed {
		a := e.Actions[i]
		before := r.previous(&e.Entry, i)
		if strings.HasPrefix(a.Object.Name, ownPrefix) || raftlog.IsChurn(before, a) || isAutomatic(before, a) {
			e.what[n] = ""
		}
	}
	return nil
}

var (
	// swarmdrLabel matches the labels of swarmdr, and userLabel those among them that users set.
	swarmdrLabel = regexp.MustCompile(`^spec\.annotations\.labels\.swarmdr\.`)
	userLabel    = regexp.MustCompile(`^spec\.annotations\.labels\.swarmdr\.(backup|drill)`)
	// overridden matches the fields that swarmdr changes together with its labels, as when it holds a service.
	overridden = regexp.MustCompile(`^spec\.(update|endpoint|task\.(placement|forceUpdate|networks|container\.healthcheck))(\.|$)`)
)

// isAutomatic reports whether the swarm or swarmdr has made an update.
func isAutomatic(before raftlog.Object, a raftlog.Action) bool {
	if before.Raw() == nil {
		return false
	}
	if a.Object.Kind == raftlog.KindNetwork { // only the allocator updates one
		return true
	}
	fields, err := raftlog.Change{Op: raftlog.Update, Before: before, After: a.Object}.Fields(false)
	hasOwnLabel, hasOverride := false, false
	for _, f := range fields {
		switch path := strings.Join(f.Path, "."); {
		case f.Churn:
		case path == "spec.annotations.labels."+workload.HeldLabel && f.After == "": // a deployment ends a hold just as swarmdr does
			return false
		case swarmdrLabel.MatchString(path) && !userLabel.MatchString(path):
			hasOwnLabel = true
		case overridden.MatchString(path):
			hasOverride = true
		default:
			return false
		}
	}
	return err == nil && (hasOwnLabel || !hasOverride)
}

func (p *changesPrinter) print(e *entry) error {
	for _, what := range e.what {
		if what != "" {
			p.all = append(p.all, Change{Index: e.Index, At: e.time, Text: what})
		}
	}
	p.all = p.all[max(0, len(p.all)-maxChanges):]
	return nil
}
