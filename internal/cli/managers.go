package cli

import (
	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
)

// managerOptions name other managers.
type managerOptions struct{ host.OtherManagers }

func (o *managerOptions) AddFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringArrayVar(&o.Named, "manager", nil, "`NAME=URL` of another manager: its host name and docker host or context (repeatable, in this order)")
	f.StringVar(&o.TLS.CACert, "tlscacert", "", "CA certificate `FILE` for tcp:// managers")
	f.StringVar(&o.TLS.Cert, "tlscert", "", "client certificate `FILE` for tcp:// managers")
	f.StringVar(&o.TLS.Key, "tlskey", "", "client key `FILE` for tcp:// managers")
}

// keyManagerOptions choose the managers of a key command: this one or all of a lab, and
// others by name.
type keyManagerOptions struct {
	managerOptions
	lab string
}

func (o *keyManagerOptions) AddFlags(c *cobra.Command) {
	o.managerOptions.AddFlags(c)
	c.Flags().StringVar(&o.lab, "lab", "", "all managers of the lab in `DIR`, instead of this one")
}

func (o *keyManagerOptions) managers() keys.Managers {
	return keys.Managers{Lab: o.lab, Others: o.OtherManagers}
}
