package drill

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ServiceOptions configure the part of a drill that starts services.
type ServiceOptions struct {
	// Names and Stacks select services. The default is all that have data or a check command.
	Names, Stacks []string
	// Scratch is a directory for the images and the data. If it is empty, they are kept in memory.
	Scratch string
	// Pull lets this host's Docker pull an image that neither it nor a backup has.
	Pull bool
	// Timeout limits the wait for a task to start, and for a service to pass.
	Timeout time.Duration
	// Logs, if set, receives what failed services and their commands have printed. That may contain secrets.
	Logs io.Writer

	// stores reads the backups with data, and local has this host's Docker.
	stores, local *host.Host
	data          volume.Source
	// point returns the time by which the backups must have finished, as in a recovery.
	point func(*recovery.Evidence) time.Time
}

// ServiceResult is the result of a drill for one service.
type ServiceResult struct {
	Service string `json:"service"`
	// Result is health.Passed, health.Failed or health.NotTested. Reason explains the last two.
	Result string `json:"result"`
	Reason string `json:"reason,omitempty"`
	// Backup names the restored backup, and Hostname its node. DataAt is when it started, and DataAgeMS is its age
	// at the beginning of the drill.
	Backup    string    `json:"backup,omitempty"`
	Hostname  string    `json:"hostname,omitempty"`
	DataAt    time.Time `json:"data_at,omitzero"`
	DataAgeMS int64     `json:"data_age_ms,omitempty"`
	// BuiltInDump means that the backup has a dump that swarmdr has chosen.
	BuiltInDump bool `json:"built_in_dump,omitempty"`
	// MS is the time from the beginning of the restore to the result. The services share that time.
	MS int64 `json:"ms"`
	// Checked means that it has a check command.
	Checked  bool     `json:"checked,omitempty"`
	Cautions []string `json:"cautions,omitempty"`

	// isOptedOut means that Result is health.NotTested because a label requests that.
	isOptedOut bool
}

// subject is a service that the drill tries to start.
type subject struct {
	workload.Service
	*volumerestore.Sample
	result ServiceResult
	policy workload.DrillPolicy
	// supports means that it only runs for the others, and is not reported.
	supports bool
	// isBlocked means that it does not run.
	isBlocked   bool
	imageID, id string
}

// end records the first result, and keeps the service from starting.
func (s *subject) end(result, format string, args ...any) {
	s.isBlocked = true
	if s.result.Result == "" {
		s.result.Result, s.result.Reason = result, fmt.Sprintf(format, args...)
	}
}

func startable(all []*subject) []*subject {
	return slices.DeleteFunc(slices.Clone(all), func(s *subject) bool { return s.isBlocked })
}

// rehearsal is the state of driller.tryServices.
type rehearsal struct {
	*driller
	*ServiceOptions
	trial *volumerestore.Trial
	specs map[string]engine.Spec
	// images has the IDs of the loaded images, by their names in the specs.
	images map[string]string
	// files and memory are the bytes that are not planned for yet.
	files, memory int64
	// mutex guards Progress and Logs.
	mutex sync.Mutex
}

func (r *rehearsal) progress(text string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.Progress(sanitize.Text(text))
}

func (d *driller) tryServices(ctx context.Context) (err error) {
	r := &rehearsal{driller: d, ServiceOptions: d.Services, images: map[string]string{}, files: d.space.Files, memory: d.space.Memory}
	ctx, stop := d.space.watch(ctx)
	defer stop()
	subjects, err := r.selected()
	if err != nil || len(subjects) == 0 {
		return err
	}
	if err := r.open(ctx); err != nil {
		return err
	}
	d.report.verdicts = r.trial.Verdicts()
	for _, s := range subjects {
		r.admit(ctx, s)
	}
	begin := time.Now()
	if err := r.start(ctx, startable(subjects)); err != nil {
		return d.host.explain(ctx, err)
	}
	var wg sync.WaitGroup
	for _, s := range subjects {
		wg.Go(func() { r.judge(ctx, s, begin) })
	}
	wg.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	closed, err := d.host.inspect(ctx)
	if err != nil {
		return err
	}
	d.report.Closed = closed
	if len(closed.Routes) > 0 {
		return fmt.Errorf("%w: it has a route out", ErrNotIsolated)
	}
	return r.conclude(subjects)
}

// selected puts the tested services first, and then the services without data in the same stacks.
func (r *rehearsal) selected() (tested []*subject, err error) {
	all := r.services.Services()
	stackOf := func(s workload.Service) string { return s.Labels[workload.StackLabel] }
	for _, name := range r.Names {
		if !slices.ContainsFunc(all, func(s workload.Service) bool { return s.Name == name }) {
			return nil, host.UnknownService(host.Usagef("--service %s: the snapshot has no such service", name), name, all)
		}
	}
	for _, name := range r.Stacks {
		if name == "" || !slices.ContainsFunc(all, func(s workload.Service) bool { return stackOf(s) == name }) {
			return nil, host.Usagef("--stack %s: the snapshot has no such stack", name)
		}
	}
	var others []*subject
	for _, service := range all {
		s := &subject{Service: service, result: ServiceResult{Service: service.Name}}
		if s.policy, err = r.services.Policy().DrillPolicy(service); err != nil {
			s.end(health.Failed, "%v", err)
		}
		s.result.Checked = s.policy.Check != nil
		isCovered := len(r.Names)+len(r.Stacks) == 0 || slices.Contains(r.Stacks, stackOf(service))
		hasData := len(service.LocalData()) > 0
		switch {
		case slices.Contains(r.Names, s.Name), isCovered && (hasData || s.result.Checked || err != nil):
			tested = append(tested, s)
		case !hasData && stackOf(service) != "":
			s.supports, others = true, append(others, s)
		}
	}
	isNeeded := func(other *subject) bool {
		return slices.ContainsFunc(tested, func(s *subject) bool { return stackOf(s.Service) == stackOf(other.Service) })
	}
	return slices.Concat(tested, slices.DeleteFunc(others, func(s *subject) bool { return !isNeeded(s) })), nil
}

// open removes the recovered services, before the node can get any task.
func (r *rehearsal) open(ctx context.Context) (err error) {
	h := r.stores
	source := r.data
	program, err := restic.Find(ctx, h.Config.Volumes.Restic)
	if err != nil {
		return err
	}
	settings, _ := json.Marshal(map[string]any{"state_dir": scratchDir + "/node", "volumes": map[string]string{"restic": program.Path}}) // they are strings
	if err := os.WriteFile(r.host.path(nodeConfig), settings, 0o600); err != nil {
		return err
	}
	if r.specs, err = r.client().RemoveServices(ctx); err != nil {
		return err
	}
	source.At = r.point(&recovery.Evidence{Snapshot: &recovery.Fetched{Created: r.manifest.Created, Replayed: r.opened.Replayed}})
	o := volumerestore.Options{Source: source, Cluster: r.manifest.Contents.ClusterID, Wait: r.Timeout, Progress: r.progress}
	r.trial, err = volumerestore.NewTrial(ctx, h, r.services, volumerestore.Sandbox{Client: r.client(), Send: r.host.callNode}, o)
	return err
}

func (r *rehearsal) client() *engine.Client { return r.host.client }

// admit decides whether a service can start, and loads its image.
func (r *rehearsal) admit(ctx context.Context, s *subject) {
	s.Sample = r.trial.SampleOf(s.Service)
	isNamed := slices.Contains(r.Names, s.Name)
	need := r.specs[s.Name].Privilege()
	for _, m := range s.Mounts {
		need = cmp.Or(need, m.OutsideNeed(s.Covers(m)))
	}
	switch {
	case s.policy.Skip && !isNamed:
		s.result.isOptedOut = s.result.Result == "" // an earlier result stays
		s.end(health.NotTested, "it has the label %s=false", workload.DrillLabel)
	case s.Job:
		s.end(health.NotTested, "it is a job")
	case s.Finished:
		s.end(health.NotTested, "it is a one-shot service that has finished")
	case !s.Global && s.Replicas == 0 && !isNamed:
		s.end(health.NotTested, "it is stopped. Name it with --service to start it")
	case s.Err != nil:
		s.end(health.Failed, "%v", s.Err)
	case need != "":
		s.end(health.NotTested, "it needs %s", need)
	case s.Reserved.MemoryBytes > r.memory:
		s.end(health.NotTested, "it reserves %s of memory, and %s is left for it on this host", units.Size(s.Reserved.MemoryBytes), units.Size(r.memory))
	case s.Bytes > r.files:
		s.end(health.NotTested, "its data needs %s, and %s of scratch space is left. Name a larger disk with --scratch", units.Size(s.Bytes), units.Size(r.files))
	case !s.isBlocked:
		if err := r.loadImage(ctx, s); err != nil {
			s.end(health.NotTested, "%v", err)
		}
	}
	if s.isBlocked {
		return
	}
	r.files = r.files - s.Bytes
	r.memory = r.memory - s.Reserved.MemoryBytes
	if s.Unrequested != "" { // it still runs, because another service may need it
		s.result.Result = health.NotTested
		s.result.Reason = s.Unrequested
	}
}

// start creates the services that have data without a backup last, because they may use the data of the others.
func (r *rehearsal) start(ctx context.Context, subjects []*subject) error {
	self, err := r.client().Status(ctx)
	if err != nil {
		return err
	}
	err = r.client().UpdateNode(ctx, self.NodeID, func(n *swarm.NodeSpec) { n.Availability, n.Labels = swarm.NodeAvailabilityActive, nil })
	if err != nil {
		return err
	}
	var restored []*volumerestore.Sample
	for _, s := range subjects {
		if s.Unrequested == "" && r.create(ctx, s, self.NodeID) && s.Backup != nil {
			restored = append(restored, s.Sample)
		}
	}
	if err := r.trial.Restore(ctx, restored, bindsDir); err != nil {
		return err
	}
	for _, s := range subjects {
		if s.Unrequested != "" {
			r.create(ctx, s, self.NodeID)
		}
	}
	return nil
}

func (r *rehearsal) create(ctx context.Context, s *subject, nodeID string) (ok bool) {
	to := engine.Confinement{ImageID: s.imageID, NodeID: nodeID, Sources: map[string]string{}}
	var err error
	for _, m := range s.Mounts {
		if m.Source == "" || m.IsClock() {
			continue
		}
		d := s.ScratchData(m, bindsDir)
		to.Sources[m.Target] = d.Source
		if dir := r.host.path(d.Source); d.Kind == workload.Bind && !s.Covers(m) && os.Mkdir(dir, 0o755) == nil { // another service may have it
			err = cmp.Or(err, os.Chmod(dir, 0o777)) // its owner is not known
		}
	}
	if s.Backup != nil {
		to.Guard = r.trial.Guard(s.Sample, bindsDir)
	}
	if err == nil {
		s.id, err = r.client().CreateConfined(ctx, r.specs[s.Name], to)
	}
	if err != nil {
		s.end(health.NotTested, "%v", err)
	}
	return err == nil
}

// conclude adds the results to the report. Its errors name only the services, because they are published.
func (r *rehearsal) conclude(subjects []*subject) error {
	names := map[string][]string{}
	isNamedMissing := false
	for _, s := range subjects {
		if s.supports {
			continue
		}
		if b := s.Backup; b != nil && s.id != "" {
			s.result.Backup = b.Name()
			s.result.Hostname = b.Hostname
			s.result.DataAt = b.Started
			s.result.Cautions = s.Cautions
			s.result.BuiltInDump = b.HasBuiltInDump()
			s.result.DataAgeMS = r.report.Begun.Sub(b.Started).Milliseconds()
		}
		for _, other := range subjects {
			if s.result.Result == health.Failed && other.supports && other.isBlocked && other.Labels[workload.StackLabel] == s.Labels[workload.StackLabel] {
				s.result.Cautions = append(s.result.Cautions, fmt.Sprintf("Service %s of its stack was not started, because %s.", other.Name, other.result.Reason))
			}
		}
		r.report.Started = append(r.report.Started, s.result)
		names[s.result.Result] = append(names[s.result.Result], s.Name)
		isNamedMissing = isNamedMissing || (s.result.Result == health.NotTested && slices.Contains(r.Names, s.Name))
	}
	switch {
	case len(names[health.Failed]) > 0:
		return fmt.Errorf("%w: %s failed", ErrServices, words.ListSome(names[health.Failed], 10))
	case len(names[health.Passed]) == 0 || isNamedMissing:
		r.report.Untested = true
		return fmt.Errorf("%w: %s", ErrNotTested, words.ListSome(names[health.NotTested], 10))
	}
	return nil
}
