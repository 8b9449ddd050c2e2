package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// snapshotSource chooses a snapshot to recover from, and the new addresses of its
// managers.
type snapshotSource struct {
	storeOptions
	identityOptions
	latestOptions
	vouchOptions
	atOptions
	snapshot   string
	addresses  []string
	otherSwarm bool
}

func (o *snapshotSource) AddFlags(c *cobra.Command) {
	o.storeOptions.AddFlags(c)
	o.identityOptions.AddFlags(c)
	o.latestOptions.AddFlags(c)
	o.vouchOptions.AddFlags(c)
	o.atOptions.AddFlags(c)
	f := c.Flags()
	f.StringVar(&o.snapshot, "snapshot", "", "read the snapshot of this `NAME`, or latest")
	f.BoolVar(&o.otherSwarm, "other-swarm", false, "continue even if the source belongs to a different swarm")
	f.StringArrayVar(&o.addresses, "manager-addr", nil, "`NAME=ADDRESS` that a --manager is to advertise (default: the one in the log; in a swarm that moves: the engine's choice; repeatable)")
}

// vouchOptions are the flags of commands that restore a snapshot's contents into a
// swarm.
type vouchOptions struct{ anySigner bool }

func (o *vouchOptions) AddFlags(c *cobra.Command) {
	c.Flags().BoolVar(&o.anySigner, "any-signer", false, "use a snapshot although neither a trusted signer nor the unlock key vouches for it")
}

func (o *vouchOptions) check(ctx context.Context, cfg config.Config, opened *host.OpenedSnapshot, key unlock.Key) error {
	if o.anySigner {
		return nil
	}
	return opened.CheckOrigin(ctx, cfg, key)
}

// fetchedSnapshot is opened at most once.
type fetchedSnapshot struct{ opened *host.OpenedSnapshot }

func (f *fetchedSnapshot) close() {
	if f.opened != nil {
		f.opened.Close()
	}
}

// files returns nil until the snapshot is open.
func (f *fetchedSnapshot) files() fs.FS {
	if f.opened == nil {
		return nil
	}
	return f.opened
}

// add records the source without opening it: a resumed recovery may no longer need the
// snapshot.
func (o *snapshotSource) add(t *target) error {
	t.plan.Addresses = map[string]string{}
	for _, text := range o.addresses {
		name, addr, ok := strings.Cut(text, "=")
		if !ok || name == "" || addr == "" {
			return usagef("--manager-addr %q: want NAME=ADDRESS", text)
		}
		t.plan.Addresses[name] = addr
	}
	if o.snapshot == "" && o.otherSwarm {
		return usagef("--other-swarm needs --snapshot")
	}
	if o.snapshot == "" && o.atText != "" {
		return usagef("--at needs --snapshot; --rewind-to goes back in the log of this manager")
	}
	if err := o.parseAt(); err != nil || o.snapshot == "" {
		return err
	}
	addrs, err := hostAddrs()
	if err != nil {
		return err
	}
	t.plan.OtherSwarm = o.otherSwarm
	source := &recovery.SnapshotSource{Addrs: addrs}
	source.Open = func(ctx context.Context) (*snapshot.Manifest, recovery.OpenedSnapshot, error) {
		if t.fetched.opened == nil {
			opened, err := o.fetch(ctx, t)
			if err != nil {
				return nil, nil, err
			}
			t.fetched.opened, source.Notes, source.Replayed = opened, append(opened.Choice, opened.Warnings()...), opened.Replayed
		}
		return t.fetched.opened.Manifest, t.fetched.opened, nil
	}
	t.gather.Snapshot = source
	return nil
}

// fetch opens the snapshot as a directory that holds the shipped entries too.
func (o *snapshotSource) fetch(ctx context.Context, t *target) (*host.OpenedSnapshot, error) {
	o.Dir = t.gather.Dir
	ref := host.SnapshotRef{
		Name: o.snapshot, Stores: o.Stores, Identities: o.Identities, Latest: o.Latest, Key: t.gather.Key,
		Shipped: true, Directory: true, At: o.at, AnySigner: o.anySigner,
	}
	opened, err := ref.Open(ctx, t.cfg)
	if err != nil {
		return nil, err
	}
	if err = o.vouchOptions.check(ctx, t.cfg, opened, t.gather.Key); err == nil {
		err = opened.Apply()
	}
	if err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	logWarnings(opened.Warnings())
	return opened, nil
}

// hintedRefusal adds a hint to recover on the snapshot's manager if it is still
// running.
func hintedRefusal(e *recovery.Evidence, err error) error {
	if errors.Is(err, recovery.ErrRevivable) && e.Snapshot != nil && e.Snapshot.Manager.Alive {
		return hinted{err, "recover on that manager, without --snapshot"}
	}
	return err
}

// thisHost identifies this host by its name and machine ID.
func thisHost() string {
	name, _ := os.Hostname()
	id, _ := os.ReadFile("/etc/machine-id")
	return name + " " + string(bytes.TrimSpace(id))
}

func hostAddrs() ([]netip.Addr, error) {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list addresses of this host: %w", err)
	}
	var addrs []netip.Addr
	for _, a := range list {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			addrs = append(addrs, prefix.Addr())
		}
	}
	return addrs, nil
}
