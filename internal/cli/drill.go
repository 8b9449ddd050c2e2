package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type drillOptions struct {
	configOptions
	storeOptions
	latestOptions
	identityOptions
	keyOptions
	outputOptions
	atOptions
	snapshot string
	dockerd  string
	reports  []string
	wait     time.Duration
	inUnit   bool
}

func newDrillCommand(s *terminal.Streams) *cobra.Command {
	o := drillOptions{outputOptions: outputOptions{more: []string{"junit"}}, wait: 10 * time.Minute}
	c := &cobra.Command{
		Use:   "drill",
		Short: "Prove that a snapshot can be recovered, in a temporary engine",
		Long: `Recover the latest or the named snapshot, as "recover run --snapshot" does when
all managers are lost. Compare every object with the snapshot, report how long
each part took, and discard the result.

The drill runs its own dockerd in a network namespace with only a loopback, and
keeps all files in private memory. It has no contact with the swarm and starts no
task. It leaves nothing behind, even if it is killed.

It needs memory for twice the opened snapshot, plus what the engine needs: 200 MiB
for a small swarm, ten to forty times the snapshot for a large one, more with many
tasks. A real recovery needs the same. The time limit grows with the log.

The identity is the one given, else drill.identity_file of the configuration. With
several stores the drill reads the first, as "recover run" does, and the report
names it; --store picks another.

The report is signed with this host's signing key and kept in the state directory,
where quorum, metrics and the agent's status page find it. --report writes it to a
file that ends in .json, .xml (JUnit) or .txt, and its signature to FILE.sig.
Joined by an empty line, the two form a signed note, like a manifest.
"drill verify" checks it.
` + shippedHelp + drillExitHelp,
		Example: `  swarmdr drill -i /root/identity.txt --unlock-key-file /root/unlock.key
  swarmdr drill --snapshot latest -i /root/identity.txt --report /var/tmp/drill.json --report /var/tmp/drill.xml
  swarmdr drill -i /root/identity.txt -o json`,
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error { return o.Validate() },
		RunE:    func(c *cobra.Command, _ []string) error { return runDrill(c, s, &o) },
	}
	o.AddFlags(c)
	c.AddCommand(newDrillVerifyCommand(s))
	return c
}

const drillExitHelp = `
Exit codes:
  0    proven: the snapshot was recovered, and every object is there
  1    failed
  2    bad usage or bad configuration
  3    refused: no manager could be recovered from this, or the host was not closed
  4    unlock key or identity missing or wrong
  5    the snapshot is damaged, or not all came back
  6    the store cannot be read
  130  interrupted
`

func (o *drillOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.storeOptions.AddFlags(c)
	o.latestOptions.AddFlags(c)
	o.identityOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	o.atOptions.AddFlags(c)
	f := c.Flags()
	f.StringVar(&o.snapshot, "snapshot", "", "read the snapshot of this `NAME`, or latest")
	f.StringVar(&o.dockerd, "dockerd", "", "engine to drill with: the `PATH` of its dockerd (default: the one in PATH)")
	f.StringArrayVar(&o.reports, "report", nil, "write the report to this `FILE`, which ends in .json, .xml or .txt, and its signature to FILE.sig (repeatable)")
	f.DurationVar(&o.wait, "wait", o.wait, "how long to wait for one manager")
	f.BoolVar(&o.inUnit, "in-unit", false, "the drill already runs in its own unit")
	must(f.MarkHidden("in-unit"))
}

func (o *drillOptions) Validate() error {
	for _, file := range o.reports {
		if _, ok := reportForms()[suffix(file)]; !ok {
			return usagef("--report %s: want a name that ends in .json, .xml or .txt", file)
		}
	}
	return errors.Join(o.parseAt(), o.outputOptions.Validate())
}

func runDrill(c *cobra.Command, s *terminal.Streams, o *drillOptions) error {
	if !o.inUnit && sandboxed() {
		return drillInUnit(c, s)
	}
	if o.inUnit {
		if err := dockerd.ImportEnvironment(s.In); err != nil {
			return err
		}
	}
	ctx := c.Context()
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	prepared, err := o.prepare(ctx, s, cfg)
	if err != nil {
		return err
	}
	r, failed := drill.Run(ctx, prepared)
	if errors.Is(failed, drill.ErrNotAllowed) {
		return failed // nothing was tried
	}
	// The report is kept, even if the drill was interrupted.
	return errors.Join(failed, o.keep(cfg, r), o.print(s, r))
}

// prepare reads all keys before the drill starts.
func (o *drillOptions) prepare(ctx context.Context, s *terminal.Streams, cfg config.Config) (drill.Options, error) {
	d := drill.Options{Dockerd: o.dockerd, Tool: "swarmdr " + version, Wait: o.wait, Progress: s.Progress()}
	self, err := os.Executable()
	if err != nil {
		return d, fmt.Errorf("find this program: %w", err)
	}
	d.Inside = []string{self, drillHostCommand}
	ids, err := o.identities(cfg)
	if err != nil {
		return d, err
	}
	if d.Key, err = o.keyOptions.Read(ctx, cfg); err != nil {
		return d, err
	}
	store, err := o.storeOptions.Open(cfg)
	if err != nil {
		return d, err
	}
	d.Store = store.URL()
	trusted, err := host.TrustedSigners(cfg)
	if err != nil {
		return d, err
	}
	d.Find = func(ctx context.Context) (*snapshot.Manifest, string, error) {
		return o.findForDrill(ctx, cfg, store, trusted, d.Key)
	}
	d.Fetch = func(ctx context.Context, m *snapshot.Manifest) (*pitr.Opened, error) {
		scratch, err := drill.Memory()
		if err != nil {
			return nil, err
		}
		defer scratch.Close()
		r := &pitr.Reader{Store: store, Identities: ids, Key: host.OneKey(d.Key), Trusted: trusted, ScratchDir: scratch.Name()}
		return openDirectory(ctx, r, o.replayTarget(cmp.Or(o.snapshot, snapshot.Latest), m))
	}
	return d, nil
}

func (o *drillOptions) identities(cfg config.Config) (*snapshot.Identities, error) {
	chosen := o.identityOptions
	if file := cfg.Drill.IdentityFile; file != "" && len(chosen.Files) == 0 && chosen.Passphrase == "" {
		path, err := config.SecretPath(file)
		if err != nil {
			return nil, host.KeyError{Err: err}
		}
		chosen.Files = []string{path}
	}
	ids, err := chosen.Read()
	if err == nil && ids == nil {
		err = host.KeyError{Err: host.ErrNoIdentity}
	}
	return ids, err
}

func (o *drillOptions) findForDrill(ctx context.Context, cfg config.Config, store snapshot.Store, trusted []string, key unlock.Key) (*snapshot.Manifest, string, error) {
	found, err := o.latestOptions.Find(ctx, cfg, store, cmp.Or(o.snapshot, snapshot.Latest))
	if err != nil {
		return nil, "", err
	}
	m, signedBy, err := snapshot.Load(ctx, store, found.Name, trusted)
	if err != nil {
		return nil, "", err
	}
	if !o.at.IsZero() { // it may need another snapshot, and so another key
		return m, signedBy, nil
	}
	if m.Contents.Autolock && key.IsZero() {
		return nil, "", host.KeyError{Err: fmt.Errorf("%s: %w", found.Name, unlock.ErrLocked)}
	}
	return m, signedBy, host.CheckKey(m, key)
}
