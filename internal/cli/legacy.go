package cli

import (
	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// hostOptions replaces everything in this file.

// configOptions choose the configuration file. Flags and environment override its
// values.
type configOptions struct{ host.ConfigFile }

func (o *configOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.Path, "config", "", "configuration `FILE` (default $SWARMDR_CONFIG, then "+config.DefaultPath+")")
}

type dockerHostOptions struct{ host.DockerURL }

func (o *dockerHostOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringVarP(&o.URL, "host", "H", "", "docker host `URL` of this manager (default $DOCKER_HOST, then the configuration)")
}

type keyOptions struct{ host.UnlockKey }

func (o *keyOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.File, "unlock-key-file", "", "`FILE` that holds the unlock key, or credential:NAME of systemd")
	c.Flags().StringVar(&o.Command, "unlock-key-command", "", "shell `COMMAND` that prints the unlock key")
	c.MarkFlagsMutuallyExclusive("unlock-key-file", "unlock-key-command")
}

type storeOptions struct{ host.Stores }

func (o *storeOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.URLs, "store", nil, "`URL` of a store, file:///DIR or s3://BUCKET/PREFIX (repeatable; default: those of the configuration)")
}

func newOutage(s *terminal.Streams, cfg config.Config, dockerHost string, keys *keyOptions, configFile string) (*dockerd.Outage, error) {
	return host.New(cfg, host.Options{ConfigFile: configFile, DockerHost: dockerHost, KeyFile: keys.File, KeyCommand: keys.Command, Notice: notice(s)}).Outage()
}

func (o *outOption) target(name string) string { return durable.OutputPath(o.out, name) }

func notOverwritten(path string, err error) error { return durable.ExplainExists(path, err) }
