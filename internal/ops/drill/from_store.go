package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// HostCommand is the command of this program that calls Inside.
const HostCommand = "drill-host"

// Request specifies the snapshot for a drill, and the destination of the report.
type Request struct {
	// Snapshot selects the latest snapshot if it has no name. Its identities are ignored.
	Snapshot host.SnapshotRef
	// Keys name the kit or the identities. The default is drill.identity_file. An identity file
	// that is a kit counts as the kit.
	Keys host.KitOptions
	// Reports are further files for the report: see IsReportFile.
	Reports []string
	// Volumes also restores the backups of the services' data, in memory or below Scratch.
	Volumes bool
	Scratch string
	// Services, if set, also starts services on their restored data.
	Services *ServiceOptions
	// Earlier is what the local agent knows of the drills on all managers. It may be nil.
	Earlier *health.Drill
	// See Options for the rest.
	Dockerd  string
	Wait     time.Duration
	Progress func(string)
}

// FromStore runs a drill with a snapshot of the store that a recovery would try first. It signs the
// report and keeps it in the state directory, even if the drill failed or was interrupted. A kit drill also
// writes it to the stores. It returns no report if nothing was tried.
func FromStore(ctx context.Context, local *host.Host, req Request) (*Report, error) {
	keys, err := chooseKeys(local.Config, req.Keys)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	o := Options{Inside: []string{self, HostCommand}, Dockerd: req.Dockerd, Tool: "swarmdr " + local.Options().Version, Wait: req.Wait, Progress: req.Progress}
	req.Snapshot.Identities = keys.Identities
	h := local
	source := ""
	if keys.File != "" {
		h, err = local.WithKit(ctx, keys)
	}
	if err == nil && h.Kit() != nil {
		err = checkStores(local, h)
	}
	if err == nil {
		source, err = prepare(ctx, h, req.Snapshot, &o)
	}
	if errors.Is(err, delta.ErrSeveralTimelines) || errors.Is(err, snapshot.ErrStore) || errors.Is(err, ErrOtherStores) { // a recovery would fail too, so this needs a report
		o.Find = func(context.Context) (*snapshot.Manifest, string, error) { return nil, "", err }
	} else if err != nil {
		return nil, err
	}
	// As for the snapshot, a host without trusted signers checks no signature.
	data := volume.Source{Identities: keys.Identities, At: req.Snapshot.At.Time, AnySigner: true}
	if s := req.Services; s != nil {
		recovery := restore.Options{Snapshot: req.Snapshot}
		recovery.Snapshot.Name = cmp.Or(req.Snapshot.Name, snapshot.Latest)
		o.Services = s
		s.stores = h
		s.local = local
		s.data = data
		s.point = recovery.DataPoint
	}
	if req.Volumes {
		o.RestoreVolumes = func(ctx context.Context, cluster string, model *workload.Model) (volumerestore.Verification, error) {
			return volumerestore.Verify(ctx, h, model, volumerestore.VerifyOptions{Source: data, Cluster: cluster, Scratch: req.Scratch, Progress: req.Progress})
		}
	}
	r, failed := Run(ctx, o)
	if _, isUsage := errors.AsType[host.UsageError](failed); errors.Is(failed, ErrNotAllowed) || (isUsage && req.Services != nil) {
		return nil, failed
	}
	r.Kind = WithIdentity
	if keys.File != "" {
		r.Kind = WithKit
	}
	if r.OK {
		r.noteInputs(local, h.Kit(), source)
	}
	r.carryForward(local, h, req.Earlier)
	if h != nil && h.Kit() != nil && ctx.Err() == nil {
		publish(ctx, h, *r)
	}
	return r, errors.Join(failed, keep(local, r, req.Reports))
}

// prepare reads all keys before the drill starts, and sets the options that read the store. It
// returns the URL of that store as it is configured.
func prepare(ctx context.Context, h *host.Host, ref host.SnapshotRef, o *Options) (url string, err error) {
	r := pitr.Reader{}
	ref.Name = cmp.Or(ref.Name, snapshot.Latest)
	if r.Identities, err = h.Identities(ref.Identities); err != nil {
		return "", err
	}
	if r.Identities == nil {
		return "", host.KeyError{Err: host.ErrNoIdentity}
	}
	if ref.Key, err = h.UnlockKey(ctx); err != nil {
		return "", err
	}
	stores, err := h.Candidates(ctx, ref.Name, ref.Latest, ref.At)
	if err != nil {
		return "", err
	}
	h.Announce(stores[0])
	r.Store, ref.Latest = stores[0].Store, stores[0].Latest
	if r.Trusted, err = h.TrustedSigners(ctx); err != nil {
		return "", err
	}
	o.Store, r.Key = r.Store.URL(), h.KeyChooser(ref.Key)
	if k := h.Kit(); k != nil {
		o.CheckKit = func(ctx context.Context) error { return checkKit(ctx, k, r.Store) }
	}
	o.Find = func(ctx context.Context) (*snapshot.Manifest, string, error) { return findSnapshot(ctx, h, r, ref) }
	o.Fetch = func(ctx context.Context, m *snapshot.Manifest) (*pitr.Opened, error) {
		scratch, err := Memory()
		if err != nil {
			return nil, err
		}
		defer scratch.Close()
		r.ScratchDir = scratch.Name()
		return r.OpenDirectory(ctx, pitr.Target{Snapshot: m, Latest: ref.Name == snapshot.Latest, At: ref.At})
	}
	return cmp.Or(stores[0].URL, h.StoreConfigs()[0].URL), nil
}

func findSnapshot(ctx context.Context, h *host.Host, r pitr.Reader, ref host.SnapshotRef) (m *snapshot.Manifest, signedBy string, err error) {
	found, err := h.FindSnapshot(ctx, r.Store, ref.Name, ref.Latest, ref.At)
	if err != nil {
		return nil, "", err
	}
	if m, signedBy, err = snapshot.Load(ctx, r.Store, found.Name, r.Trusted); err != nil {
		return nil, "", err
	}
	if !ref.At.IsZero() { // it may need another snapshot, and so another key
		return m, signedBy, nil
	}
	if m.Contents.Autolock && ref.Key.IsZero() && h.Kit() == nil {
		return nil, "", host.KeyError{Err: fmt.Errorf("%s: %w", found.Name, unlock.ErrLocked)}
	}
	_, err = r.Key(m)
	return m, signedBy, err
}

// Sandboxed reports whether this process is root but may not make namespaces, as in the
// unit of the agent.
func Sandboxed() bool {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	err := unix.Capget(&header, &data[0])
	return err == nil && os.Geteuid() == 0 && data[0].Effective&(1<<unix.CAP_SYS_ADMIN) == 0
}
