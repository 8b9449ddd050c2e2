package web

import (
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func unknownCell() cell { return cell{{Text: "unknown", Quiet: true}} }

func logOf(l health.Local, newest uint64, found string) cell {
	if l.Index == 0 {
		return unknownCell()
	}
	lag := line{Text: "up to date", Quiet: true}
	if behind := newest - min(l.Index, newest); behind > 0 {
		lag = line{Text: fmt.Sprintf("%d behind", behind), Grade: found}
	}
	return cell{
		{Text: fmt.Sprintf("index %d", l.Index)}, lag,
		{Text: fmt.Sprintf("term %d, %s", l.Term, units.Size(l.LogBytes)), Quiet: true},
	}
}

func diskOf(l health.Local, found string) cell {
	if l.DiskSize <= 0 {
		return unknownCell()
	}
	return cell{
		{Text: units.Size(l.DiskFree) + " free", Grade: found},
		{Text: fmt.Sprintf("%.0f%% of %s", 100*float64(l.DiskFree)/float64(l.DiskSize), units.Size(l.DiskSize)), Quiet: true},
	}
}

func fsyncOf(l health.Local, found string) cell {
	if l.Fsync <= 0 {
		return unknownCell()
	}
	c := cell{{Text: units.Latency(l.Fsync), Grade: found}}
	if l.FsyncMin > 0 && l.FsyncMin != l.Fsync {
		c = append(c, line{Text: "best " + units.Latency(l.FsyncMin), Quiet: true})
	}
	return c
}

func (c clock) certificate(m health.Member, l health.Local, found string) cell {
	notAfter := l.CertificateNotAfter
	if notAfter.IsZero() {
		notAfter = m.CertificateNotAfter
	}
	if notAfter.IsZero() {
		return unknownCell()
	}
	rows := cell{{Text: c.until(notAfter), Grade: found, When: c.date(notAfter)}}
	if !l.RootNotAfter.IsZero() {
		rows = append(rows, line{Text: "CA " + c.until(l.RootNotAfter), Quiet: true, When: c.date(l.RootNotAfter)})
	}
	return rows
}

func (c clock) until(end time.Time) string {
	if end.Before(c.now) {
		return "expired"
	}
	return "until"
}

// date formats a time as a day.
func (c clock) date(at time.Time) when {
	w := c.when(at)
	w.Text, _, _ = strings.Cut(w.Text, " ")
	return w
}

func agentOf(m health.Member, l health.Local, found string) cell {
	switch {
	case m.AgentError != "":
		return cell{{Text: "unreachable", Grade: warning}, {Text: text(m.AgentError), Quiet: true}}
	case m.Local == nil && !m.Self:
		return cell{{Text: "not checked", Quiet: true}}
	}
	c := cell{{Text: "running"}, {Text: firstKnown(l.Version), Quiet: true}}
	if found != "" || m.Skew.Abs() >= time.Second {
		c = append(c, line{Text: "clock " + skew(m.Skew), Grade: found})
	}
	for i, e := range l.Errors {
		if i == maxErrors {
			return append(c, line{Text: "and " + count(len(l.Errors)-i, "more error"), Quiet: true})
		}
		c = append(c, line{Text: text(e), Grade: warning})
	}
	return c
}

func skew(d time.Duration) string {
	if d < 0 {
		return units.Latency(-d) + " behind"
	}
	return units.Latency(d) + " ahead"
}
