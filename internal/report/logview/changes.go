package logview

import (
	"context"
	"slices"
	"strings"
	"time"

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

// describe blanks the sentences about churn and about swarmdr's own objects.
func (p *changesPrinter) describe(e *entry, r *replay) error {
	for n, i := range e.passed {
		a := e.Actions[i]
		if strings.HasPrefix(a.Object.Name, ownPrefix) || raftlog.IsChurn(r.previous(&e.Entry, i), a) {
			e.what[n] = ""
		}
	}
	return nil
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
