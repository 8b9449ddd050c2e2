package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Options configure a drill. Find, Fetch, Inside and Wait are required.
type Options struct {
	// Find reads the manifest of the snapshot, and Fetch decrypts it into a directory. For an earlier
	// point in time, Fetch may use another snapshot.
	Find  func(ctx context.Context) (m *snapshot.Manifest, signedBy string, err error)
	Fetch func(ctx context.Context, m *snapshot.Manifest) (*pitr.Opened, error)
	// Store is the name of the store, without credentials.
	Store string
	// CheckKit is set in a kit drill, and runs first.
	CheckKit func(ctx context.Context) error
	// RestoreVolumes, if set, runs last.
	RestoreVolumes func(ctx context.Context, cluster string, model *workload.Model) (volumerestore.Verification, error)
	// Services, if set, makes the drill start services on their restored data.
	Services *ServiceOptions
	// Inside is the command line of a process that calls the function Inside.
	Inside []string
	// Dockerd is the dockerd executable. If it is empty, PATH is searched.
	Dockerd string
	// Tool is the name and version of this program.
	Tool string
	// Wait is the longest time to wait for the manager.
	Wait     time.Duration
	Progress func(text string)
}

// Run runs one drill. It always returns a report, even with an error. Errors come from Find, Fetch and
// the recovery (see package recover), or are ErrNoEngine, ErrNotAllowed, ErrHost, ErrEngine, ErrSlow,
// ErrDiffers, ErrNotIsolated, ErrServices and ErrNotTested. Nothing of the drill is left when Run returns. If this
// process is killed first, only empty cgroups are, which the next run removes.
func Run(ctx context.Context, o Options) (*Report, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	r := &Report{Format: FormatVersion, Tool: o.Tool, Store: o.Store, Begun: time.Now().UTC(), Phases: []Phase{}}
	r.Host, _ = os.Hostname() // empty if unknown
	d := &driller{Options: o, report: r}
	err := d.run(ctx)
	if err == nil && d.services != nil {
		r.NotCovered = r.findUncovered(d.services)
	}
	r.end(err)
	return r, err
}

type driller struct {
	Options
	report   *Report
	manifest *snapshot.Manifest
	opened   *pitr.Opened
	host     *isolatedHost
	// services are those in the snapshot. The comparison sets them.
	services *workload.Model
	state    *raftlog.State
	space    *space
}

func (d *driller) run(ctx context.Context) error {
	if d.CheckKit != nil {
		if err := d.phase("kit", "check that the kit reads the settings and trusts the newest backups", true, func() error { return d.CheckKit(ctx) }); err != nil {
			return err
		}
	}
	if err := d.phase("find", "find the snapshot and check its signature", false, func() error { return d.find(ctx) }); err != nil {
		return err
	}
	if err := d.phase("open", "download and decrypt the snapshot, and compare each file with the manifest", false, func() (err error) {
		d.opened, err = d.Fetch(ctx, d.manifest)
		return err
	}); err != nil {
		return err
	}
	defer d.opened.Close()
	d.setManifest(d.opened.Manifest)
	d.report.Replayed = d.opened.Replayed
	err := d.phase("host", "create an isolated sandbox and start dockerd in it", true, func() error { return d.makeHost(ctx) })
	defer d.space.close()
	if d.host == nil {
		return err
	}
	if err == nil {
		err = d.recover(ctx)
	}
	if err == nil && d.opened.Break != nil { // the recovery works, but loses writes
		err = d.phase("deltas", "check that the shipped log has no gaps", true, func() error { return d.opened.Break })
	}
	if err == nil && d.Services != nil {
		err = d.phase("services", "restore the data of the services in the sandbox, and start them", true, func() error { return d.tryServices(ctx) })
	}
	begin := time.Now()
	d.host.close()
	d.report.phase("teardown", "remove the sandbox and its contents", true, time.Since(begin), nil)
	if err != nil || d.RestoreVolumes == nil {
		return err
	}
	return d.phase("volumes", "restore the data of the services into scratch space, and verify it", true, func() error {
		verified, err := d.RestoreVolumes(ctx, d.manifest.Contents.ClusterID, d.services)
		d.report.Volumes = verified.Backups
		d.report.verdicts = verified.Verdicts
		return err
	})
}

// phase runs a part of the drill, measures its time and adds it to the report.
func (d *driller) phase(name, text string, drill bool, part func() error) error {
	d.Progress(text)
	begin := time.Now()
	err := part()
	d.report.phase(name, text, drill, time.Since(begin), err)
	return err
}

func (d *driller) find(ctx context.Context) (err error) {
	r := d.report
	if d.manifest, r.SignedBy, err = d.Find(ctx); err != nil {
		return err
	}
	d.setManifest(d.manifest)
	return nil
}

func (d *driller) setManifest(m *snapshot.Manifest) {
	r := d.report
	if m.Signer != d.manifest.Signer && r.SignedBy != "" {
		r.SignedBy, _, _ = strings.Cut(m.Signer, "+")
	}
	if d.manifest, r.Timeline = m, ""; m.Timeline != nil {
		r.Timeline = m.Timeline.ID
	}
	r.Snapshot = m.Name
	r.Created = m.Created
	r.SHA256 = m.SealedSHA256
	r.Hostname = m.Hostname
	r.SnapshotEngine = m.Engine
	r.Contents = m.Contents
}

func (d *driller) makeHost(ctx context.Context) error {
	dockerd, err := sandbox.Find(d.Dockerd)
	if err != nil {
		return err
	}
	if d.report.Engine, err = sandbox.Version(ctx, dockerd); err != nil {
		return err
	}
	addresses, err := addressesOf(d.opened, d.manifest.Contents.Address)
	if err != nil {
		return err
	}
	sandbox.RemoveStaleLimits()
	if d.Services != nil {
		if d.space, err = newSpace(ctx, d.Services.Scratch); err != nil {
			return fmt.Errorf("%w: %w", ErrHost, err)
		}
	}
	spec := hostSpec{Name: cmp.Or(d.manifest.Hostname, "drill"), Addresses: addresses, Dockerd: dockerd, Engine: d.report.Engine, Space: d.space}
	if d.host, err = startHost(ctx, d.Inside, spec); err != nil {
		return err
	}
	return d.host.Start(ctx)
}

var (
	// ErrNotAllowed is returned by Run if this process may not create the sandbox. That needs
	// CAP_SYS_ADMIN.
	ErrNotAllowed = errors.New("a drill needs root with all its capabilities")
	// ErrNotIsolated is returned by Run if the drill's sandbox had a connection to the outside, or if a
	// container was started in it.
	ErrNotIsolated = errors.New("the drill's sandbox was not isolated")
	// ErrDiffers is returned by Run if objects of the snapshot are missing or
	// different in the recovered swarm.
	ErrDiffers = errors.New("the recovered swarm differs from the snapshot")
	// ErrServices is returned by Run if a service has failed on its restored data.
	ErrServices = errors.New("not all services work on their restored data")
	// ErrNotTested is returned by Run if it could start none of the services, or not one that was named.
	ErrNotTested = errors.New("the drill could not test the services")
	// ErrHost is wrapped in Run's error if the drill's sandbox cannot be created, or its dockerd does
	// not run.
	ErrHost = errors.New("the drill's sandbox")
	// ErrEngine is wrapped in Run's error if dockerd exited during the recovery.
	ErrEngine = errors.New("the drill's dockerd exited")
	// ErrSlow is wrapped in Run's error if dockerd took too long.
	ErrSlow = errors.New("the drill's dockerd is too slow")
	// ErrNewerFormat is returned by Parse and Open for a report from a newer
	// swarmdr.
	ErrNewerFormat = errors.New("written by a newer swarmdr")
	// ErrMalformed is returned by Parse and Open for data that is not a drill's
	// report.
	ErrMalformed = errors.New("not a drill report")
	// ErrDrillFailed means that a report is genuine, but its drill has failed.
	ErrDrillFailed = errors.New("the report records a failed drill")
	// ErrUnsigned is returned by Verify and Open if none of the verifiers has
	// signed this text.
	ErrUnsigned = errors.New("not signed by a trusted signer")
)
