package cli

import (
	"context"
	"os"
	"os/user"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newSnapshotCommand(s *terminal.Streams) *cobra.Command {
	return group("snapshot", "List, prove, fetch and expire stored snapshots",
		newSnapshotListCommand(s),
		newSnapshotShowCommand(s),
		newSnapshotVerifyCommand(s),
		newSnapshotFetchCommand(s),
		newSnapshotCopyCommand(s),
		newSnapshotResealCommand(s),
		newSnapshotDrainCommand(s),
		newSnapshotProtectCommand(s),
		newSnapshotUnprotectCommand(s),
		newSnapshotExpireCommand(s),
	)
}

type snapshotOptions struct {
	configOptions
	storeOptions
	outputOptions
}

type namedOptions struct {
	snapshotOptions
	latestOptions
}

func (o *namedOptions) AddFlags(c *cobra.Command) {
	o.snapshotOptions.AddFlags(c)
	o.latestOptions.AddFlags(c)
}

func (o *snapshotOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.storeOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
}

func (o *snapshotOptions) openStore() (config.Config, snapshot.Store, error) {
	if err := o.outputOptions.Validate(); err != nil {
		return config.Config{}, nil, err
	}
	cfg, err := o.Load()
	if err != nil {
		return cfg, nil, err
	}
	store, err := o.storeOptions.Open(cfg)
	return cfg, store, err
}

// library is a store, and the signers that are trusted.
type library struct {
	snapshot.Store
	cfg     config.Config
	trusted []string
}

func (o *snapshotOptions) openLibrary() (*library, error) {
	cfg, store, err := o.openStore()
	if err != nil {
		return nil, err
	}
	trusted, err := host.TrustedSigners(cfg)
	if err != nil {
		return nil, err
	}
	return &library{store, cfg, trusted}, nil
}

func (l *library) find(ctx context.Context, ref string, o latestOptions) (snapshot.Loaded, error) {
	found, err := o.Find(ctx, l.cfg, l.Store, ref)
	if err != nil {
		return snapshot.Loaded{}, err
	}
	m, signedBy, err := snapshot.Load(ctx, l.Store, found.Name, l.trusted)
	return snapshot.Loaded{Name: found.Name, Manifest: m, SignedBy: signedBy, Err: err}, err
}

// completeName offers the matching names in the store for the first argument.
func completeName(o *snapshotOptions) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		_, store, err := o.openStore()
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		names, err := snapshot.List(c.Context(), store, begun)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		offers := []string{"latest"}
		for _, name := range names {
			offers = append(offers, string(name))
		}
		return offers, cobra.ShellCompDirectiveNoFileComp
	}
}

// userAtHost returns USER@HOST for a marker, as far as they are known.
func userAtHost() string {
	name, host := "unknown", "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if h, err := os.Hostname(); err == nil {
		host = h
	}
	return name + "@" + host
}
