package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type drillVerifyOptions struct {
	hostOptions
	outputOptions
	signers []string
}

func newDrillVerifyCommand(s *terminal.Streams) *cobra.Command {
	o := drillVerifyOptions{}
	c := &cobra.Command{
		Use:   "verify [REPORT]",
		Short: "Verify the signature of a drill report, and show its result",
		Long: `Verify a report from drill --report, in any format, against its signature in
REPORT.sig. Show who signed it, when the drill ran, and the result. Without REPORT,
the command checks this host's last drill.

It trusts the signers given with --signer. The default is trusted_signers in the
configuration, plus this host's own. At least one signer is required.
` + drillVerifyExitHelp,
		Example: `  swarmdr drill verify
  swarmdr drill verify /var/tmp/drill.json
  swarmdr drill verify /var/tmp/drill.xml --signer /root/m1.pub -o json`,
		Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return []string{"json", "xml", "txt"}, cobra.ShellCompDirectiveFilterFileExt
		},
		RunE: o.hostRun(s, o.outputOptions.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			return o.run(ctx, s, h, args)
		}),
	}
	o.hostOptions.AddFlags(c, configOnly)
	o.outputOptions.AddFlags(c)
	c.Flags().StringArrayVar(&o.signers, "signer", nil, "trust the signer whose public key is in this `FILE`, such as a manager's signing.pub (repeatable; default: trusted_signers of the configuration, and this host)")
	return c
}

const drillVerifyExitHelp = `
Exit codes:
  0    a trusted signer wrote it, and it reports a successful drill
  1    failed; or a trusted signer wrote it, and it reports a failed drill
  2    bad usage or bad configuration
  5    changed, not signed, signed by an untrusted signer, or not a report
  130  interrupted
`

// verifiedReport is the output of `drill verify`. Report is nil if the file's format contains only
// part of the report.
type verifiedReport struct {
	File     string        `json:"file"`
	SignedBy string        `json:"signed_by"`
	Proven   bool          `json:"proven"`
	Report   *drill.Report `json:"report,omitempty"`
}

func (o *drillVerifyOptions) run(ctx context.Context, s *terminal.Streams, h *host.Host, args []string) error {
	file := drill.LastPath(h.Config.StateDir)
	if len(args) > 0 {
		file = args[0]
	}
	opened, err := drill.OpenFile(ctx, h, file, o.signers)
	if err != nil {
		return err
	}
	v := verifiedReport{file, opened.SignedBy, opened.OK, opened.Report}
	if err := v.print(s, opened.Text, o.json()); err != nil {
		return err
	}
	if !v.Proven {
		return fmt.Errorf("%s: %w", file, drill.ErrDrillFailed)
	}
	return nil
}

func (v *verifiedReport) print(s *terminal.Streams, text []byte, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, v)
	}
	_, err := fmt.Fprintf(s.Out, "%s: valid signature by %s\n%s", v.File, v.SignedBy, text)
	return err
}
