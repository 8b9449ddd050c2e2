package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// hostOptions are the flags that are passed to package host. They override the configuration.
type hostOptions struct {
	knowsRetirement bool // the command itself reports a retirement
	// checksReplacement means that the command itself reports a replaced host.
	checksReplacement bool
	namesInput        bool // an argument names what the command reads
	command           *cobra.Command
	host.Options
	kitOptions
}

// hostFlags is a set of the flags that a command takes besides --config.
type hostFlags int

const (
	configOnly hostFlags = 0
	withEngine hostFlags = 1 << iota
	withKey
	withStores
	withKit
)

func (o *hostOptions) AddFlags(c *cobra.Command, with hostFlags) {
	o.command = c
	c.Flags().StringVar(&o.ConfigFile, "config", "", "configuration `FILE` (default $SWARMDR_CONFIG, then "+config.DefaultPath+")")
	if with&withEngine != 0 {
		c.Flags().StringVarP(&o.DockerHost, "host", "H", "", "Docker host `URL` of this manager (default $DOCKER_HOST, then the configuration)")
	}
	if with&withKey != 0 {
		c.Flags().StringVar(&o.KeyFile, "unlock-key-file", "", "`FILE` that contains the unlock key, or credential:NAME of systemd")
		c.Flags().StringVar(&o.KeyCommand, "unlock-key-command", "", "shell `COMMAND` that prints the unlock key")
		c.MarkFlagsMutuallyExclusive("unlock-key-file", "unlock-key-command")
	}
	if with&withStores != 0 {
		c.Flags().StringArrayVar(&o.Stores, "store", nil, "`URL` of a store, file:///DIR or s3://BUCKET/PREFIX (repeatable; default: the configured stores)")
		c.Flags().StringVar(&o.Bucket.Endpoint, "endpoint", "", "`URL` of the bucket's server (default: as configured, or AWS)")
		c.Flags().StringVar(&o.Bucket.Region, "region", "", "`REGION` of the bucket (default: as configured, or as the server reports)")
		o.addCredentialsFlag(c)
		c.Flags().StringVar(&o.Bucket.Profile, "profile", "", "`NAME` of the section in the credentials file")
	}
	if with&withKit != 0 {
		o.addKitFlags(c)
	}
}

func (o *hostOptions) addCredentialsFlag(c *cobra.Command) {
	c.Flags().StringVar(&o.Bucket.CredentialsFile, "credentials-file", "", "`FILE` with the credentials of the bucket")
}

// openHost reads the configuration and the kit. The host prints its notices on stderr.
func (o *hostOptions) openHost(ctx context.Context, s *terminal.Streams) (*host.Host, error) {
	o.Version, o.Notice = version, notice(s)
	if s.Terminal {
		o.Terminal = volumeProgress(s)
	}
	h, err := o.readConfig()
	if err != nil {
		return nil, err
	}
	if !o.knowsRetirement {
		noteRetirement(h)
	}
	if v := standing.Read(h.Config.StateDir).Verdict; v != nil && !v.IsProvisional && !o.checksReplacement {
		h.Noticef("warning: %s. `swarmdr status` shows the next steps.", v)
	}
	if h, err = h.WithKit(ctx, o.kit(s)); err != nil || o.command == nil {
		return h, err
	}
	return h, findPoints(ctx, s, h, o.command)
}

func notice(s *terminal.Streams) func(string) { return s.Notice }

// flagGroup is a set of flags that several commands share.
type flagGroup interface{ AddFlags(c *cobra.Command) }

func addFlags(c *cobra.Command, groups ...flagGroup) {
	for _, g := range groups {
		g.AddFlags(c)
	}
}

// hostRun returns the RunE of a command that works on this host. It validates the options,
// and opens the host for the duration of run.
func (o *hostOptions) hostRun(s *terminal.Streams, validate func() error, run func(ctx context.Context, h *host.Host, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		if validate != nil {
			if err := validate(); err != nil {
				return err
			}
		}
		h, err := o.openHost(c.Context(), s)
		if err != nil {
			return err
		}
		defer h.Close()
		return run(c.Context(), h, args)
	}
}

type latestOptions struct{ host.Latest }

func (o *latestOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.Cluster, "cluster", "", "`ID` of the cluster to use (default: the only one in the store, or this host's)")
	c.Flags().StringVar(&o.Timeline, "timeline", "", "`ID` of the timeline to read from the store, as snapshot list shows it (default: the one that was live at the chosen point)")
}

var (
	errTimelineWithoutSnapshot = usagef("--timeline needs --snapshot: a swarm directory has only one history")
	errTimelineWithAll         = usagef("--timeline takes one snapshot, or latest, not --all")
)

type identityOptions struct{ host.Identities }

func (o *identityOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringArrayVarP(&o.Files, "identity", "i", nil, "`FILE` of age identities, or an ssh key, that decrypts the snapshot (repeatable)")
	c.Flags().StringVar(&o.Passphrase, "identity-passphrase-file", "", "`FILE` that contains the passphrase of the identity, or of the snapshot if there is no identity")
}

type recipientOptions struct{ host.Recipients }

func (o *recipientOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringArrayVarP(&o.Names, "recipient", "r", nil, "age or ssh public `KEY` to encrypt to (repeatable)")
	c.Flags().StringVarP(&o.File, "recipients-file", "R", "", "`FILE` of public keys to encrypt to, one per line")
}

// encryptOptions choose public keys, or a passphrase, to encrypt a snapshot with.
type encryptOptions struct {
	recipientOptions
	passphrase string
}

func (o *encryptOptions) AddFlags(c *cobra.Command) {
	o.recipientOptions.AddFlags(c)
	c.Flags().StringVar(&o.passphrase, "recipient-passphrase-file", "", "`FILE` that contains a passphrase to encrypt with, instead of keys")
	c.MarkFlagsMutuallyExclusive("recipient-passphrase-file", "recipient")
	c.MarkFlagsMutuallyExclusive("recipient-passphrase-file", "recipients-file")
}

type outOption struct{ out string }

func (o *outOption) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.out, "out", "", "new `FILE` to write to")
}

// outputOptions choose the output format on stdout: a table, JSON, or a format specific to the
// command.
type outputOptions struct {
	format string
	more   []string
}

func (o *outputOptions) forms() []string { return append([]string{"table", "json"}, o.more...) }

func (o *outputOptions) describeForms() string {
	forms := o.forms()
	last := len(forms) - 1
	return strings.Join(forms[:last], ", ") + " or " + forms[last]
}

func (o *outputOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringVarP(&o.format, "output", "o", "table", "output format: "+o.describeForms())
	setChoices(c, "output", o.forms())
}

func (o *outputOptions) Validate() error {
	if !slices.Contains(o.forms(), o.format) {
		return usagef("unknown output format %q: expected %s", o.format, o.describeForms())
	}
	return nil
}

func (o *outputOptions) json() bool { return o.format == "json" }

// must panics on errors that only a mistake in our own command tree can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
