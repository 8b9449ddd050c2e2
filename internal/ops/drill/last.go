package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// LastPath returns the file with the last report in a state directory. Its
// signature is in LastPath + ".sig".
func LastPath(stateDir string) string { return filepath.Join(stateDir, "drill.json") }

// GoodPath returns the file with the last report of a successful drill.
func GoodPath(stateDir string) string { return filepath.Join(stateDir, "drill-good.json") }

// SaveLast saves the report as this host's last drill, signed if there is a
// signing key. A failed drill does not replace the report of the last good one.
func SaveLast(stateDir string, r *Report, signer string) error {
	text, err := r.JSON()
	if err != nil {
		return err
	}
	if r.OK {
		if err := save(GoodPath(stateDir), text, signer); err != nil {
			return err
		}
	}
	return save(LastPath(stateDir), text, signer)
}

func save(path string, text []byte, signer string) error {
	if err := durable.Remove(path + ".sig"); err != nil {
		return fmt.Errorf("save the drill report: %w", err)
	}
	if err := durable.WriteFile(path, text, 0o600); err != nil {
		return fmt.Errorf("save the drill report: %w", err)
	}
	if signer == "" {
		return nil
	}
	signature, err := Sign(text, signer)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(path+".sig", signature, 0o600); err != nil {
		return fmt.Errorf("save the signature of the drill report: %w", err)
	}
	return nil
}

// ReadLast returns the report last saved by SaveLast, or nil if there is none.
func ReadLast(stateDir string) (*Report, error) { return read(LastPath(stateDir)) }

// read returns nil if there is no such report.
func read(path string) (*Report, error) {
	text, err := textfile.ReadUpTo(path, maxReportBytes)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the last drill report: %w", err)
	}
	return Parse(text)
}

// Last returns the last drill for package health, with the last good drill if it failed. It returns
// nil if there is none.
func Last(stateDir string) (*health.Drill, error) {
	last, err := ReadLast(stateDir)
	if err != nil || last == nil {
		return nil, err
	}
	good, err := read(GoodPath(stateDir))
	if err != nil {
		return nil, err
	}
	return health.LastDrill(forHealth(last), forHealth(good)), nil
}

// LastStored returns the last of the drills in the records of a kit, like Last. The records must be
// sorted from the newest to the oldest. It skips records that contain no report.
func LastStored(records []*kit.Record) (last *health.Drill) {
	for _, record := range records {
		r := &Report{}
		if json.Unmarshal(record.Data, r) != nil || r.Ended.IsZero() {
			continue
		}
		d := forHealth(r)
		d.Host, d.Error = sanitize.Text(r.Host), sanitize.Text(r.Error)
		last = health.LastDrill(last, d)
		if d.OK {
			break
		}
	}
	return last
}

func forHealth(r *Report) *health.Drill {
	if r == nil {
		return nil
	}
	d := &health.Drill{
		At: r.Ended, Snapshot: string(r.Snapshot), Took: r.Took(), OK: r.OK, Error: r.Error, Recovery: r.Recovery(),
		Services: r.History, NotCovered: sanitize.Text(strings.Join(r.NotCovered, "; ")),
	}
	if r.Untested { // the swarm was recovered, and nothing is known against a backup
		d.OK = true
		d.Error = ""
		d.NotCovered = sanitize.Text(strings.Join(append(slices.Clone(r.NotCovered), r.Error), "; "))
	}
	for _, p := range r.Phases {
		d.Phases = append(d.Phases, health.DrillPhase{Name: p.Name, Took: time.Duration(p.MS) * time.Millisecond})
	}
	return d
}

// carryForward sets History, so that a drill of other services, or of none, does not erase a result. It then sets
// AtRisk. See Known for the arguments.
func (r *Report) carryForward(local, h *host.Host, agent *health.Drill) {
	own := &health.Drill{}
	for _, s := range r.Started {
		one := health.ServiceDrill{Service: s.Service, Result: s.Result, At: r.Ended}
		if s.Result == health.Passed {
			one.PassedAt = r.Ended
		}
		if s.Result == health.Passed && s.BuiltInDump {
			one.DumpLoadedAt = r.Ended
		}
		switch {
		case s.Result != health.NotTested || s.isOptedOut: // only the operator can withdraw a failure
			own.Services = append(own.Services, one)
		case r.isAdvisedFor(s.Service): // this ends that advice. Without a time, it replaces no other result
			own.Services = append(own.Services, health.ServiceDrill{Service: s.Service, Result: health.NotTested})
		}
	}
	all := health.LastDrill(own, Known(local, h, r.Snapshot.Cluster(), agent))
	r.History = all.Services
	r.AtRisk = health.AtRisk(r.verdicts, all)
}

// isAdvisedFor reports whether status asks for a drill of a service until one has loaded its dump.
func (r *Report) isAdvisedFor(service string) bool {
	return slices.ContainsFunc(r.verdicts, func(v health.Protection) bool { return v.Service == service && v.DumpSteps != nil })
}

// Known returns what is known of the drills of a swarm, or nil: from the state directory of local, from the kit of h, and
// from the local agent. h and agent may be nil. An empty cluster stands for any swarm.
func Known(local, h *host.Host, cluster string, agent *health.Drill) *health.Drill {
	isSame := func(other string) bool { return cluster == "" || other == "" || other == cluster }
	var all []*health.Drill
	if last, _ := ReadLast(local.Config.StateDir); last != nil && isSame(last.Snapshot.Cluster()) {
		all = append(all, forHealth(last))
	}
	if h != nil && h.Kit() != nil && isSame(h.Kit().Cluster) {
		ledger := h.Kit().Ledger
		all = append(all, LastStored(slices.DeleteFunc(ledger.Find(kit.Drill), func(r *kit.Record) bool { return r.Signer != ledger.Anchor })))
	}
	if agent != nil && isSame(snapshot.Name(agent.Snapshot).Cluster()) {
		all = append(all, agent)
	}
	return health.LastDrill(all...)
}
