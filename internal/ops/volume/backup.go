package volume

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// maxNodes is how many nodes work at the same time.
const maxNodes = 64

// ErrSuspect means that a backup differs so much from the last good one that a person must decide.
var ErrSuspect = errors.New("the backup is suspect")

// ErrNodeDown means that the swarm does not list a node as ready.
var ErrNodeDown = errors.New("the node is down")

// BackupOptions define a run of BackUp.
type BackupOptions struct {
	// Services are names. The default is every service that the policy or its labels cover.
	Services []string
	// Accept takes the data of the named services as good, whatever the earlier backups have.
	Accept bool
	// ReadData makes the check of each repository read all its data, and not a sample.
	ReadData bool
	// Repair first rebuilds the index of each damaged repository.
	Repair bool
	// AllowShrink lets the retention remove more than half of the backups of a service on a node.
	AllowShrink bool
	// Progress is required, and is called concurrently.
	Progress func(string)

	scope scope
}

// Outcome is the result for one service on one node.
type Outcome struct {
	Service  string `json:"service"`
	Hostname string `json:"hostname,omitempty"`
	// Backup is nil unless a store has a new backup. Stores are the URLs of those that have.
	Backup *volumes.Backup `json:"backup,omitempty"`
	Stores []string        `json:"stores,omitempty"`
	// Expired counts the backups that the retention has removed.
	Expired int `json:"expired"`
	// Error describes what has failed. Even with an error, there may be a Backup that lacks some mounts
	// or is suspect.
	Error string `json:"error,omitempty"`
}

// backupRun is one run of BackUp.
type backupRun struct {
	BackupOptions
	*swarm
	// id and runLog are the values of volumes.Backup.Run and RunLog.
	id         string
	runLog     workload.RunLog
	stores     []snapshot.Store
	recipients []string
	signingKey string
	// withoutData are the stopped services of which no node has data. unsearched are the services without a backup
	// whose data may be on a node that could not be asked.
	withoutData, unsearched []string
	// left has the host names of the nodes outside the scope.
	left []string
	// copiedElsewhere is the result of assignShares.
	copiedElsewhere map[shareUse]bool
	// lastGood is the result of inventory.Inventory.LastGoodCopies, for the retention.
	lastGood map[*volumes.Backup][]string
	// advised has the names of the backups that printed commands restore, for the retention.
	advised map[string]bool
	// restoring is the result of usedByRestores, for the retention.
	restoring map[string]string
	// tasks is the last result of currentTasks. indexMutex guards it.
	tasks     *workload.Model
	tasksRead time.Time
	// hasExpiredAll means that the retention has removed all that it would of every service.
	hasExpiredAll bool
	// indexMutex protects the index while the nodes work.
	indexMutex sync.Mutex
	// turnMutex is held while a node may pause.
	turnMutex sync.Mutex
}

// BackUp backs up the data of services on all their nodes, and then applies the retention. It
// continues after a failure, and returns an error unless every outcome is complete and good.
func BackUp(ctx context.Context, h *host.Host, o BackupOptions) ([]*Outcome, error) {
	if o.Accept && len(o.Services) == 0 {
		return nil, host.Usagef("--accept needs the names of the services whose data you have checked")
	}
	begun := time.Now()
	s, err := openSwarm(ctx, h)
	if err != nil {
		return nil, err
	}
	if h.UsesCron() {
		return s.backUpInTurn(ctx, o, begun)
	}
	return s.backUp(ctx, o)
}

func (s *swarm) backUp(ctx context.Context, o BackupOptions) ([]*Outcome, error) {
	defer s.reportWarnings()
	r := &backupRun{BackupOptions: o, swarm: s, id: rand.Text()}
	if o.ReadData {
		r.cache.MaxAge = 0
	}
	services, err := r.chooseServices(ctx)
	var repairErr error
	if err == nil && o.Repair {
		repairErr = r.repair(ctx)
		services, err = r.chooseServices(ctx)
	}
	if err == nil && (r.savesImages() || slices.ContainsFunc(services, func(s *inventory.Service) bool { return s.Policy != nil })) {
		err = r.open(ctx)
	}
	if err != nil {
		return nil, err
	}
	r.noteLosses(ctx)
	surveys := r.surveyNodes(ctx, services)
	if r.noteShares(ctx, surveys) { // the nodes treat a known share differently
		services = r.requestedServices()
		surveys = r.surveyNodes(ctx, services)
	}
	r.dropUnconfirmed(surveys)
	r.leaveNodes(surveys)
	jobs, leftErr := r.withoutLeftJobs(r.plan(services, surveys))
	jobs = append(jobs, r.planImages(ctx, surveys)...)
	r.noteMachines(surveys)
	if len(jobs) > 0 {
		r.logRun(ctx)
	}
	damage := r.runOnNodes(ctx, jobs)
	if errors.Join(damage...) != nil {
		images, err := r.planDamagedImages(ctx, surveys, jobs)
		jobs = append(jobs, images...)
		damage = append(append(damage, err), r.runOnNodes(ctx, images)...)
	}
	explainFullStore(jobs)
	expiryErr := r.expire(ctx, jobs)
	if expiryErr == nil {
		r.prune(ctx, jobs)
	}
	if err := r.noteRun(ctx, jobs, surveys, expiryErr == nil); err != nil {
		r.host.Noticef("warning: the result is not recorded in the swarm, so `swarmdr status` may be out of date: %v", err)
	}
	outcomes := []*Outcome{}
	failed := append(damage, repairErr, expiryErr, leftErr)
	after := sync.OnceValue(func() *inventory.Inventory { return r.inventoryAfter(jobs) })
	for _, j := range jobs {
		err := r.withRemedy(j, j.failure(), after)
		j.Error = errlist.Text(err)
		outcomes = append(outcomes, &j.Outcome)
		if err != nil {
			failed = append(failed, fmt.Errorf("back up %s: %w", describe(j.Service, j.Hostname), err))
		}
	}
	return outcomes, errors.Join(failed...)
}

// runOnNodes carries out the jobs that are left to do, and returns the result of backUpNode for each node.
func (r *backupRun) runOnNodes(ctx context.Context, jobs []*job) []error {
	byNode := map[string][]*job{}
	for _, j := range jobs {
		if j.err == nil && j.Backup == nil {
			byNode[j.item.NodeID] = append(byNode[j.item.NodeID], j)
		}
	}
	var g errgroup.Group
	g.SetLimit(maxNodes)
	damage := make([]error, len(r.nodes))
	for i, n := range r.nodes {
		if own := byNode[n.ID]; len(own) > 0 {
			g.Go(func() error { damage[i] = r.backUpNode(ctx, n, own); return nil })
		}
	}
	_ = g.Wait() // each job has its own error
	for _, j := range jobs {
		j.explainRefusedDump()
	}
	return damage
}

// incompleteness returns the error of a job, with the gaps of the backup that it has made.
func (j *job) incompleteness() error {
	if j.Backup == nil {
		return j.err
	}
	return errors.Join(j.gaps, j.err)
}

// failure returns all that keeps the outcome from being good.
func (j *job) failure() error {
	failed := j.incompleteness()
	if b := j.Backup; b != nil && len(b.Suspect) > 0 && !b.LacksOnlyPause() {
		failed = errors.Join(failed, fmt.Errorf("%w: %s", ErrSuspect, strings.Join(b.Suspect, "; ")))
	}
	if err := j.service.Err; j.service.Policy != nil && !errors.Is(err, workload.ErrSettingsGone) {
		failed = errors.Join(failed, err)
	}
	return failed
}

func describe(service, hostname string) string {
	if hostname == "" {
		return workload.ParseSubject(service).Describe()
	}
	return workload.ParseSubject(service).Describe() + " on " + hostname
}

func (r *backupRun) coversAll() bool { return r.inventory.Model.Policy().Volumes == workload.AllData }

func (r *backupRun) isNamed(s workload.Service) bool {
	return len(r.Services) == 0 || slices.Contains(r.Services, s.Name) || slices.Contains(r.Services, s.ID)
}

func (r *backupRun) chooseServices(ctx context.Context) ([]*inventory.Service, error) {
	if err := r.inventory.Model.Policy().Err; err != nil {
		r.host.Noticef("warning: %v", err)
	}
	// Only the records show the backups that must continue after their labels or their policy have disappeared.
	if r.coversAll() || len(r.host.StoreConfigs()) > 0 || slices.ContainsFunc(r.inventory.Services, (*inventory.Service).Requested) {
		if err := r.readBackups(ctx, time.Time{}); err != nil {
			return nil, err
		}
	}
	for _, name := range r.Services {
		switch s, err := r.service(name); {
		case r.savesImages() && r.isService(name): // it may have an image
		case err != nil:
			return nil, err
		case !s.Requested() && len(r.acceptedMoves(s.Service)) > 0:
			r.host.Noticef("Accepting the move of service %s, which requests no backup.", s.Name)
		case s.Action == workload.Exclude:
			return nil, host.Usagef("service %s requests no backup, because %s", s.Name, s.Exclusion)
		case !s.Requested() && s.Job:
			return nil, host.Usagef("the job %s requests no backup: `swarmdr status` prints the command that includes its data", s.Name)
		case !s.Requested():
			return nil, host.Usagef("service %s requests no backup: run `swarmdr setup --volumes all`, or give it the label %s=true", s.Name, workload.BackupLabel)
		}
	}
	return r.requestedServices(), nil
}

func (r *backupRun) requestedServices() []*inventory.Service {
	return slices.DeleteFunc(slices.Clone(r.inventory.Services), func(s *inventory.Service) bool { return !s.Requested() || !r.isNamed(s.Service) })
}

func (r *backupRun) open(ctx context.Context) error {
	recipients, err := new(host.Recipients).Parse(r.host.Config, "")
	if err != nil {
		return err
	}
	if r.signingKey, err = r.host.Signer(); err != nil {
		return err
	}
	r.recipients = recipients.Names()
	_ = os.Mkdir(r.cache.Dir, 0o700) // the records can be downloaded without it
	r.stores, err = r.host.Stores()
	host.DetectFeatures(ctx, r.stores)
	return err
}
