package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// HostCommand is the command of this program that calls Inside.
const HostCommand = "drill-host"

// Request says which snapshot to drill with, and where the report goes.
type Request struct {
	// Snapshot is the latest one if it has no name. Without identities it uses the one of the
	// configuration.
	Snapshot host.SnapshotRef
	// Reports are further files for the report: see IsReportFile.
	Reports []string
	// See Options for the rest.
	Dockerd  string
	Wait     time.Duration
	Progress func(string)
}

// FromStore runs a drill with a snapshot of the store that a recovery would try first. It signs the
// report and keeps it in the state directory, even if the drill failed or was interrupted. It returns no report
// if nothing was tried.
func FromStore(ctx context.Context, h *host.Host, req Request) (*Report, error) {
	o, err := prepare(ctx, h, req)
	if err != nil {
		return nil, err
	}
	r, failed := Run(ctx, o)
	if errors.Is(failed, ErrNotAllowed) {
		return nil, failed
	}
	return r, errors.Join(failed, keep(h, r, req.Reports))
}

// prepare reads all keys before the drill starts.
func prepare(ctx context.Context, h *host.Host, req Request) (Options, error) {
	o := Options{Dockerd: req.Dockerd, Tool: "swarmdr " + h.Options().Version, Wait: req.Wait, Progress: req.Progress}
	self, err := os.Executable()
	if err != nil {
		return o, fmt.Errorf("find this program: %w", err)
	}
	o.Inside = []string{self, HostCommand}
	ref, r := req.Snapshot, pitr.Reader{}
	ref.Name = cmp.Or(ref.Name, snapshot.Latest)
	if r.Identities, err = readIdentities(h.Config, ref.Identities); err != nil {
		return o, err
	}
	if o.Key, err = h.UnlockKey(ctx); err != nil {
		return o, err
	}
	stores, err := h.Candidates(ctx, ref.Name, ref.Latest, ref.At)
	if errors.Is(err, delta.ErrSeveralTimelines) { // a recovery would fail too, so this needs a report
		o.Find = func(context.Context) (*snapshot.Manifest, string, error) { return nil, "", err }
		return o, nil
	}
	if err != nil {
		return o, err
	}
	h.Announce(stores[0])
	r.Store, ref.Latest = stores[0].Store, stores[0].Latest
	if r.Trusted, err = h.TrustedSigners(); err != nil {
		return o, err
	}
	o.Store, ref.Key, r.Key = r.Store.URL(), o.Key, h.KeyChooser(o.Key)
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
	return o, nil
}

func readIdentities(cfg config.Config, named host.Identities) (*snapshot.Identities, error) {
	if file := cfg.Drill.IdentityFile; file != "" && len(named.Files) == 0 && named.Passphrase == "" {
		path, err := config.SecretPath(file)
		if err != nil {
			return nil, host.KeyError{Err: err}
		}
		named.Files = []string{path}
	}
	ids, err := named.Read()
	if err == nil && ids == nil {
		err = host.KeyError{Err: host.ErrNoIdentity}
	}
	return ids, err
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
	if m.Contents.Autolock && ref.Key.IsZero() {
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
