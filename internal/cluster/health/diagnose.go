package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/tasksdb"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// DiagnosedError is a check that failed for known causes. It does not wrap Err, because the
// causes replace the hint for Err.
type DiagnosedError struct {
	Err    error
	Causes []cause.Cause
}

func (e DiagnosedError) Error() string { return e.Causes[0].Text + " (" + e.Err.Error() + ")" }

// Status is unknown, unless this host has lost the files of its manager.
func (e DiagnosedError) Status() quorum.Status {
	if slices.ContainsFunc(e.Causes, func(c cause.Cause) bool { return c.Code == cause.CodeEmptyRoot || c.Code == cause.CodeDiskFailed }) {
		return quorum.StatusCritical
	}
	return quorum.StatusUnknown
}

// Diagnose adds to the outcome of Check the reasons why this manager is out of service, or will be
// after a restart. If Check failed, it may return a DiagnosedError.
func (c *Collector) Diagnose(ctx context.Context, r Result, err error) (Result, error) {
	if url := c.host.DockerHost(); url != "" && !strings.HasPrefix(url, "unix://") {
		return r, err // the evidence is on another host
	}
	e, ok := c.evidence(ctx, r)
	if !ok {
		return r, err
	}
	causes := cause.Diagnose(e)
	if e.IsWorker { // a demoted manager or a spare, which the managers ask only if it has data
		causes = slices.DeleteFunc(causes, cause.Cause.MayBeRestart)
	}
	if err != nil && len(causes) > 0 {
		return r, DiagnosedError{err, causes}
	}
	return r.withCauses(causes), err
}

// withCauses raises a status of ok to a warning, and replaces the runbook quorum-lost with the first
// cause's runbook.
func (r Result) withCauses(causes []cause.Cause) Result {
	r.Quorum.Causes = causes
	if len(causes) == 0 {
		return r
	}
	r.Verdict.Status = max(r.Verdict.Status, quorum.StatusWarning)
	r.Quorum.Status = r.Verdict.Status.String()
	for i, f := range r.Quorum.Findings {
		if f.Runbook == "quorum-lost" {
			r.Quorum.Findings[i].Runbook = cmp.Or(cause.Runbook(causes), f.Runbook)
		}
	}
	return r
}

// evidence returns false while a recovery keeps dockerd stopped: no fix may start it then.
func (c *Collector) evidence(ctx context.Context, r Result) (cause.Evidence, bool) {
	st, stErr := c.monitor.api.Status(ctx)
	if errors.Is(stErr, fs.ErrPermission) {
		return cause.Evidence{}, false // the state of dockerd is unknown
	}
	settings := c.host.EngineSettings(ctx)
	e := cause.Evidence{
		Now: time.Now(), State: stateOf(r, st, stErr), Error: st.Error, Verdict: r.Verdict, Self: r.Members.Self,
		Control: Control(c.host, settings), Config: configOf(settings), User: host.LoginUser(),
	}
	if stErr != nil && settings.Argv != nil && settings.ConfigErr == nil {
		st.DataRoot = settings.DataRoot
	}
	e.Dir, e.OtherRoot = c.findManager(e.State, st.DataRoot, settings)
	if e.Dir == "" {
		e.LostDir = c.lostDir(e.State, st.DataRoot)
	}
	own := c.ownDir(st, settings)
	e.IsWorker = e.Dir == "" && isWorker(e.State, st, own)
	if e.IsWorker && e.State == cause.Leaderless {
		e.State = cause.Serving
	}
	local := r.Local
	if dir := cmp.Or(e.Dir, e.LostDir); dir != "" && local.NodeID == "" {
		local = inspectFiles(dir, c.host.Config.StateDir)
	}
	e.Planned = local.plannedOutage()
	e.Autolock = local.Autolock
	e.NotBefore = local.CertificateNotBefore
	e.NotAfter = local.CertificateNotAfter
	e.LostAddr, e.Addrs = lostAddr(r), hostAddrs()
	isUnavailable := e.State == cause.Down || e.State == cause.Hung
	if isUnavailable {
		e.Databases = damagedDatabases(st.DataRoot, e.Dir)
	}
	if isUnavailable || e.State == cause.Locked {
		lines, show, err := dockerd.ReadLog(ctx, c.host.DockerHost(), settings)
		e.Log, e.LogCommand = lines, shellLine(show)
		if err != nil {
			e.LogError = err.Error()
		}
	}
	if e.Dir != "" {
		readFiles(&e)
	}
	readSpace(ctx, &e, cmp.Or(e.Dir, own))
	return e, local.Held == nil
}

// stateOf relies on the verdict if the API is slow, as it is without a leader.
func stateOf(r Result, st engine.Status, err error) cause.State {
	self := slices.IndexFunc(r.Quorum.Managers, func(m Member) bool { return m.Self })
	switch {
	case r.Quorum.Source == "api" && r.Verdict.Leader != "":
		return cause.Serving
	case errors.Is(err, engine.ErrUnavailable):
		return cause.Down
	case err != nil && (self < 0 || r.Quorum.Managers[self].Reach != quorum.Reachable.String()):
		return cause.Hung
	case st.State == engine.StateInactive:
		return cause.Inactive
	case st.State == engine.StateError:
		return cause.Failed
	case st.State == engine.StateLocked:
		return cause.Locked
	}
	return cause.Leaderless
}

// inspectFiles is the part of an inspection that works on a damaged log.
func inspectFiles(dir, stateDir string) Local {
	l := NewInspector(LocalOptions{Dir: dir, StateDir: stateDir})
	local := Local{At: time.Now()}
	l.readCertificates(&local)
	l.readHold(&local)
	_, info, _ := swarmdir.ReadNodeKey(os.DirFS(dir))
	local.Autolock = info.Locked
	return local
}

// findManager returns the swarm directory of this host's manager. If that is not below root, the
// data root of dockerd, it returns root too.
func (c *Collector) findManager(state cause.State, root string, s dockerd.Settings) (dir, otherRoot string) {
	configured := c.host.Config.SwarmDir
	own := filepath.Join(cmp.Or(root, s.DataRoot, "/"), "swarm")
	dirs := []string{configured, own}
	lost := root != "" && !hasRaftDir(own) && (state == cause.Inactive || state == cause.Down)
	if lost && configured == "" {
		remapped, _ := filepath.Glob(filepath.Join(root, "[0-9]*.[0-9]*", "swarm"))
		dirs = append([]string{c.host.LastSwarmDir()}, remapped...)
		if s.UsernsRemap != "" {
			dirs = append(dirs, filepath.Join(s.BaseRoot, "swarm"))
		}
		if dockerd.IsDefaultHost(c.host.DockerHost()) {
			dirs = append(dirs, host.DefaultSwarmDir, dockerd.SnapDataRoot+"/swarm")
		}
	}
	i := slices.IndexFunc(dirs, hasRaftDir)
	if i < 0 {
		return "", ""
	}
	// In a container, the configured directory may be dockerd's own under another path.
	if _, err := os.Stat(root); !lost || err != nil {
		root = ""
	}
	return dirs[i], root
}

// lostDir returns the directory from which a manager's files have vanished, unless a recovery has emptied it.
func (c *Collector) lostDir(state cause.State, root string) string {
	if state != cause.Inactive && state != cause.Down {
		return ""
	}
	isWorker := root != "" && swarmdir.ClusterID(os.DirFS(filepath.Join(root, "swarm"))) != ""
	if isWorker || len(FindUnfinished("", c.host.Config.StateDir)) > 0 {
		return ""
	}
	return c.host.LostSwarmDir()
}

// damagedDatabases checks the data root or, if that is unknown, the parent of the swarm directory.
func damagedDatabases(root, swarmDir string) (damaged []cause.Database) {
	if root == "" && swarmDir == "" {
		return nil
	}
	root = cmp.Or(root, filepath.Dir(swarmDir))
	for _, kind := range cause.DatabaseKinds() {
		names, _ := fs.Glob(os.DirFS(root), kind.Pattern) // the patterns are valid
		for _, name := range names {
			path := filepath.Join(root, name)
			if db, err := tasksdb.Check(path); err == nil && db.Damage != "" {
				damaged = append(damaged, cause.Database{Path: path, Damage: db.Damage, Contents: kind.Contents})
			}
		}
	}
	return damaged
}

func hasRaftDir(dir string) bool {
	entries, _ := os.ReadDir(filepath.Join(dir, "raft"))
	return dir != "" && len(entries) > 0
}

func configOf(s dockerd.Settings) cause.Config {
	boot := s.Unit.Boot
	config := cause.Config{
		File: s.ConfigFile, SnapRoot: dockerd.SnapDataRoot,
		Boot:        cause.Boot{Unit: s.Unit.Name, IsSnap: s.Snap(), Masked: boot.Masked, Disabled: boot.Disabled, OnRequest: boot.OnRequest},
		UsernsRemap: s.UsernsRemap != "" && !slices.ContainsFunc(s.Argv, func(arg string) bool { return strings.HasPrefix(arg, "--userns-remap") }),
		DataRoot:    !s.DataRootFlag && !slices.Contains([]string{"", dockerd.DefaultDataRoot, dockerd.SnapDataRoot}, s.BaseRoot),
	}
	for _, c := range s.Conflicts {
		config.Conflicts = append(config.Conflicts, cause.Conflict{Option: c.Option, Text: c.String(), Value: c.Value, Allowed: c.Allowed, IsFlag: c.IsFlag})
	}
	if syntax, ok := errors.AsType[*dockerd.SyntaxError](s.ConfigErr); ok {
		config.Error = syntax.Error()
	}
	return config
}

// Control returns the commands that stop and start dockerd: the configured ones, or systemctl.
// After a crash loop, systemd refuses to start a unit until its failures are reset.
func Control(h *host.Host, s dockerd.Settings) cause.Control {
	if e := h.Config.Engine; len(e.Stop) > 0 {
		return cause.Control{Stop: []string{shellLine(e.Stop)}, Start: []string{shellLine(e.Start)}}
	}
	if s.Unit.Name == "" {
		return cause.Control{}
	}
	units := s.Unit.Name
	if !s.Snap() {
		units = "docker.socket " + units // any client of the socket would start dockerd again
	}
	return cause.Control{
		Stop:  []string{"systemctl stop " + units},
		Start: []string{"systemctl reset-failed " + units, "systemctl start " + s.Unit.Name},
	}
}

func shellLine(argv []string) string {
	words := make([]string, len(argv))
	for i, arg := range argv {
		words[i] = sanitize.ShellWord(arg)
	}
	return strings.Join(words, " ")
}

// readSpace checks the disk of a swarm directory. A failed disk may hide that the host is in a swarm.
func readSpace(ctx context.Context, e *cause.Evidence, dir string) {
	if e.Dir != "" || e.IsWorker {
		e.Disk = statDisk(dir)
	}
	condition := readDisk(dir)
	e.Disk.DataRoot = condition.DataRoot
	e.Disk.Error = condition.DiskError
	if e.DiskFull() {
		e.Disk.Largest, e.Disk.Partial = largestFiles(ctx, dir)
	}
}

// readFiles checks the files in e.Dir. While the manager runs, it reads none of them.
func readFiles(e *cause.Evidence) {
	path := filepath.Join(e.Dir, tasksdb.File)
	var db tasksdb.State
	if e.State != cause.Serving && e.State != cause.Leaderless {
		db, _ = tasksdb.Check(path) // a file that cannot be read is not known to be damaged
		e.WAL = checkWAL(e.Dir, e.Now)
	} else if info, err := os.Stat(path); err == nil {
		db.Size = info.Size()
	}
	e.Tasks = cause.TasksDB{Path: path, Size: db.Size, Damage: db.Damage, Oversized: db.Oversized()}
}

// checkWAL needs no key. A log that cannot be read is not known to be damaged.
func checkWAL(dir string, now time.Time) (wal cause.WAL) {
	report, err := snapshot.Inspect(os.DirFS(dir), snapshot.InspectOptions{NoKey: true, Now: now})
	if err != nil {
		return wal
	}
	for _, f := range report.Findings {
		switch {
		case f.Status == snapshot.StatusDamaged && f.File != "":
			return cause.WAL{Problem: fmt.Sprintf("%s, byte %d: %s", f.File, f.Offset, f.Detail), Damaged: true}
		case f.Status == snapshot.StatusDamaged && f.Check == "commit-index":
			wal = cause.WAL{Problem: "commit index: " + f.Detail, Damaged: true}
		case f.Status == snapshot.StatusRepairable && !wal.Damaged:
			wal = cause.WAL{Problem: f.Check + ": " + f.Detail, Refused: wal.Refused || f.Check == "commit-index"}
		}
	}
	return wal
}
