package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/schedules"
)

type setupOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	storeOptions
	recipientOptions
	outputOptions
	endpoint, region, credentials string
	identity, textfile            string
	schedules                     []string
	unlockAtStart                 *bool // nil: not answered
	wait                          time.Duration
	noAgent, dryRun               bool
}

func newSetupCommand(s *terminal.Streams) *cobra.Command {
	o, unlockAtStart := setupOptions{}, false
	c := &cobra.Command{
		Use:   "setup",
		Short: "Set up this manager: configuration, agent, first backup",
		Long: `Set up this manager. It finds the engine, tries the store, takes the unlock key from
the swarm, writes the configuration, starts the agent, and makes a hot backup. It
stops no container.

On the first manager, name a store. Without a recipient it makes an identity, the
private key that opens the backups: move that off the swarm. On a terminal it asks
for what no flag has answered.

On the other managers it needs no flag. It takes the settings, the credentials of the
bucket and the signers from an agent that runs, on port 2378. If all managers are set
up at once, only one makes an identity, and the others wait for its agent.

You can run it again. It keeps the configuration and changes only what a flag names.
It also saves a new unlock key, and lists the signers that the agent has learned.
With -o json, "changed" says whether it had anything to do.
` + exitHelp,
		Example: `  swarmdr setup --store file:///mnt/backup/swarm --dry-run
  swarmdr setup --store file:///mnt/backup/swarm --unlock-at-start
  swarmdr setup`,
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error { return o.Validate() },
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("unlock-at-start") {
				o.unlockAtStart = &unlockAtStart
			}
			return runSetup(c.Context(), s, &o)
		},
	}
	o.AddFlags(c)
	c.Flags().BoolVar(&unlockAtStart, "unlock-at-start", false, "let the agent unlock this manager after a reboot")
	return c
}

func (o *setupOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.storeOptions.AddFlags(c)
	o.recipientOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	f := c.Flags()
	f.Lookup("unlock-key-file").Usage = "`FILE` to keep the unlock key in, or credential:NAME of systemd (default: unlock-key beside the configuration)"
	f.StringVar(&o.endpoint, "endpoint", "", "`URL` of the bucket's server (default: AWS)")
	f.StringVar(&o.region, "region", "", "`REGION` of the bucket (default: the server is asked)")
	f.StringVar(&o.credentials, "credentials-file", "", "`FILE` with the credentials of the bucket; it is copied beside the configuration")
	f.StringVar(&o.identity, "new-identity", "", "`FILE` for the identity, if this manager makes one (default ~/"+identityName+")")
	f.StringVar(&o.textfile, "metrics-textfile", "", "`FILE` that the agent writes for node_exporter")
	f.StringSliceVar(&o.schedules, "schedule", nil, "`NAMES` of the schedules to run, of "+strings.Join(schedules.Names(), ", ")+" (default hot,verify,expire)")
	f.DurationVar(&o.wait, "settings-wait", 2*time.Minute, "how long to wait for the agent of the first manager")
	f.BoolVar(&o.noAgent, "no-agent", false, "leave systemd alone: you start the agent, or use cron")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the files, and change nothing")
	c.MarkFlagsMutuallyExclusive("new-identity", "recipient")
	c.MarkFlagsMutuallyExclusive("new-identity", "recipients-file")
}

const identityName = "swarmdr-identity.txt"

func (o *setupOptions) identityPath() (string, error) {
	return filepath.Abs(cmp.Or(o.identity, filepath.Join(cmp.Or(os.Getenv("HOME"), "/root"), identityName)))
}

func (o *setupOptions) Validate() error {
	for _, name := range o.schedules {
		if !slices.Contains(schedules.Names(), name) {
			return usagef("no schedule %q: want %s", name, strings.Join(schedules.Names(), ", "))
		}
	}
	return o.outputOptions.Validate()
}

// answers reads the files that the flags name. Call it once: they may be pipes.
func (o *setupOptions) answers() (a setup.Answers, err error) {
	a = setup.Answers{
		Stores: o.URLs, Endpoint: o.endpoint, Region: o.region, UnlockKeyCommand: o.Command,
		UnlockAtStart: o.unlockAtStart, Schedules: o.schedules,
	}
	if a.Recipients, err = o.recipientOptions.Read(config.Config{}); err != nil {
		return a, err
	}
	if _, err := snapshot.ParseRecipients(a.Recipients); err != nil && len(a.Recipients) > 0 {
		return a, host.UsageError{Err: err}
	}
	if a.Credentials, err = readCredentials(o.credentials); err != nil {
		return a, err
	}
	if a.UnlockKeyFile, err = host.AbsPath(o.keyOptions.File); err != nil {
		return a, err
	}
	a.Textfile, err = host.AbsPath(o.textfile)
	return a, err
}

// readCredentials returns nil for no path.
func readCredentials(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	data, err := textfile.Read(path)
	if err != nil {
		return nil, usagef("read the credentials of the bucket: %w", err)
	}
	return data, nil
}
