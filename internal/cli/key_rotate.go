package cli

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type keyRotateOptions struct {
	configOptions
	managerOptions
	keyOptions
	recipientOptions
	outOption
	outputOptions
	replace, allowMissed, again bool
}

func newKeyRotateCommand(s *terminal.Streams) *cobra.Command {
	o := keyRotateOptions{}
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Give the swarm another unlock key, save it, and wait until every manager has it",
		Long: `Give the swarm another unlock key. The new one is saved before anything else is
done: sealed to recipients in the state directory, and the old one beside it; with
--out unencrypted to a new file; with --replace-key-file in place of the key in the
file that holds it now, which is kept as FILE.FINGERPRINT. One of these is needed.
Older snapshots open with the old key alone: keep both.

It refuses unless all managers are reachable: one that is down keeps the old key,
and needs it to be unlocked. --allow-missed rotates all the same.

Then it waits until the managers have the new key. It proves this for managers
whose node key file is on this machine: this one, a unix:// --manager, and those
of --lab. Docker's API does not report it, so the others are assumed to have the
key once they stay reachable for five seconds; a manager needs less than two.

Fingerprints and times, never keys, are kept in unlock-keys.json in the state
directory. Nothing is lost if the command is killed between rotating and saving:
the swarm has the key. Run it again, and it saves that one instead of rotating
again; ` + "`swarmdr key\nescrow`" + ` does as well. Within ten minutes after a rotation a second one is refused
without --again.
` + exitHelp,
		Example: `  swarmdr key rotate --recipients-file /etc/swarmdr/recipients.txt
  swarmdr key rotate --unlock-key-file /root/unlock.key --replace-key-file`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.outputOptions.Validate(); err != nil {
				return err
			}
			return runKeyRotate(c.Context(), s, &o)
		},
	}
	o.configOptions.AddFlags(c)
	o.managerOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.recipientOptions.AddFlags(c)
	o.outOption.AddFlags(c)
	o.outputOptions.AddFlags(c)
	f := c.Flags()
	f.BoolVar(&o.replace, "replace-key-file", false, "put the new key into the file of --unlock-key-file or of the configuration, and keep the old one beside it")
	f.BoolVar(&o.allowMissed, "allow-missed", false, "rotate although managers cannot be reached, which then need the old key")
	f.BoolVar(&o.again, "again", false, "rotate although the key was rotated just now")
	return c
}

func runKeyRotate(ctx context.Context, s *terminal.Streams, o *keyRotateOptions) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	r, err := o.rotation(s, cfg)
	if err != nil {
		return err
	}
	all, err := o.connect(cfg)
	defer closeManagers(all)
	if err != nil {
		return err
	}
	lock, err := lockNewState(ctx, cfg)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := o.chooseManager(ctx, cfg, r, all); err != nil {
		return err
	}
	result, failed := r.Run(ctx)
	if result == nil {
		return notOverwritten(r.Out, failed)
	}
	if err := o.print(s, result); err != nil {
		return err
	}
	o.warnOfOldKey(s, cfg, r, result)
	return failed
}

// rotation prepares the rotation and does all checks that need no swarm.
func (o *keyRotateOptions) rotation(s *terminal.Streams, cfg config.Config) (*keyring.Rotation, error) {
	r := &keyring.Rotation{
		StateDir: cfg.StateDir, Out: o.out, AllowMissed: o.allowMissed, Again: o.again, Progress: s.Progress(),
	}
	var err error
	if r.Recipients, err = o.recipientOptions.Read(cfg); err != nil {
		return nil, err
	}
	if len(r.Recipients) > 0 {
		if err := unlock.CheckRecipients(r.Recipients); err != nil {
			return nil, host.UsageError{Err: err}
		}
	}
	if o.replace {
		if r.KeyFile = o.FileIn(cfg); r.KeyFile == "" || config.IsCredential(r.KeyFile) {
			return nil, usagef("--replace-key-file: neither --unlock-key-file nor unlock_key_file names a file that can be replaced")
		}
	}
	if len(r.Recipients) == 0 && r.Out == "" && r.KeyFile == "" {
		return nil, usagef("nowhere to save the new key: name recipients, --out or --replace-key-file")
	}
	return r, nil
}

// chooseManager chooses the manager to ask, and finds the node keys on this machine.
func (o *keyRotateOptions) chooseManager(ctx context.Context, cfg config.Config, r *keyring.Rotation, all []manager) error {
	seen := waitForPromotions(ctx, all)
	r.Dirs = map[string]string{}
	away := map[string]bool{}
	for _, m := range seen {
		active := m.err == nil && m.State == engine.StateActive && m.ControlAvailable
		if active && r.Swarm == nil {
			r.Swarm = &correctedSwarm{Client: m.client, self: m.NodeID, away: away, probe: o.lab == "" && m.name == ""}
		}
		if dir := m.localSwarmDir(cfg); active && dir != "" {
			r.Dirs[m.NodeID] = dir
		}
		away[m.name] = !active && m.name != ""
	}
	if r.Swarm != nil {
		return nil
	}
	if seen[0].err != nil {
		return seen[0].err
	}
	_, err := seen[0].client.Cluster(ctx)
	return err
}

// promotionLimit is how long a promotion may take: the engine of the new manager learns of
// it after the leader.
const promotionLimit = 10 * time.Second

// waitForPromotions asks all managers, and asks again while one is being promoted.
func waitForPromotions(ctx context.Context, all []manager) []managerStatus {
	comes := func(m managerStatus) bool {
		return m.err == nil && (m.State == engine.StatePending || m.State == engine.StateActive && !m.ControlAvailable)
	}
	for end := time.Now().Add(promotionLimit); ; {
		seen := statuses(ctx, all)
		if !slices.ContainsFunc(seen, comes) || time.Now().After(end) || ctx.Err() != nil {
			return seen
		}
		_ = await.Sleep(ctx, time.Second/2) // the loop ends with ctx
	}
}

// correctedSwarm corrects the leader's list of managers, which shows dead ones as
// reachable for some seconds. It marks a manager unreachable if its API does not
// answer. On a manager it also probes the others' ports.
type correctedSwarm struct {
	*engine.Client
	self  string
	away  map[string]bool
	probe bool
}

func (a *correctedSwarm) Quorum(ctx context.Context) (quorum.View, error) {
	view, err := a.Client.Quorum(ctx)
	if err != nil {
		return view, err
	}
	if a.probe && strings.HasPrefix(a.Host(), "unix://") {
		view = combinePorts(ctx, view, a.self)
	}
	for i := range view.Voters {
		if v := &view.Voters[i]; a.away[v.Hostname] || a.away[v.ID] {
			slog.Info("its engine is not an active manager", "manager", v.Hostname)
			v.Reach = quorum.Unreachable
		}
	}
	return view, nil
}

func (o *keyRotateOptions) print(s *terminal.Streams, r *keyring.Result) error {
	if o.json() {
		return terminal.WriteJSON(s.Out, r)
	}
	what := "was rotated"
	if !r.Rotated {
		what = "was rotated by an interrupted run"
	}
	fmt.Fprintf(s.Out, "the unlock key %s, from %s to %s\n", what, r.Old, r.New)
	for _, path := range r.Saved {
		fmt.Fprintf(s.Out, "  saved in %s\n", path)
	}
	if r.Kept != "" {
		fmt.Fprintf(s.Out, "  the previous key is kept in %s\n", r.Kept)
	}
	t := terminal.NewTable(s.Out, "MANAGER", "TOOK THE KEY")
	for _, m := range r.Managers {
		t.Row(m.Hostname, takenWords(m.State))
	}
	return t.Flush()
}

func takenWords(state string) string {
	switch state {
	case keyring.TakenProven:
		return "yes: the new key opens its node key"
	case keyring.TakenAssumed:
		return "assumed: it stayed reachable; its node key is not available"
	case keyring.TakenMissed:
		return "no: it cannot be reached, and needs the old key"
	}
	return "no: its node key does not open with it"
}

// warnOfOldKey warns of places that still hold the old key. The managers of a lab share one
// file.
func (o *keyRotateOptions) warnOfOldKey(s *terminal.Streams, cfg config.Config, r *keyring.Rotation, done *keyring.Result) {
	if r.KeyFile != "" && slices.Contains(done.Saved, r.KeyFile) && len(done.Managers) > 1 && o.lab == "" {
		fmt.Fprintf(s.Err, "note: %s was replaced on this host alone: put the new file on each manager\n", r.KeyFile)
	}
	if file := o.FileIn(cfg); file != "" && r.KeyFile == "" && !config.IsCredential(file) {
		fmt.Fprintf(s.Err, "note: %s still holds the old key; --replace-key-file would have replaced it\n", file)
	}
	if config.IsCredential(cfg.UnlockKeyFile) && o.lab == "" {
		fmt.Fprintln(s.Err, "note: the agent keeps the old key until it restarts: put the new one where its unit loads the credential from, then `systemctl restart swarmdr`, on each manager")
	}
	if o.Command != "" || len(cfg.UnlockKeyCommand) > 0 {
		fmt.Fprintln(s.Err, "note: make sure that the unlock key command prints the new key: `swarmdr key check`")
	}
}
