package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

type drillVerifyOptions struct {
	configOptions
	outputOptions
	signers []string
}

func newDrillVerifyCommand(s *terminal.Streams) *cobra.Command {
	o := drillVerifyOptions{}
	c := &cobra.Command{
		Use:   "verify [REPORT]",
		Short: "Check who signed the report of a drill, and show what it proved",
		Long: `Check a report that drill --report wrote, in any of its forms, against the
signature beside it, REPORT.sig, and show who signed it, when the drill ran and
what it proved. Without REPORT it checks this host's last drill.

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
		PreRunE: func(*cobra.Command, []string) error { return o.outputOptions.Validate() },
		RunE:    func(_ *cobra.Command, args []string) error { return runDrillVerify(s, &o, args) },
	}
	o.configOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	c.Flags().StringArrayVar(&o.signers, "signer", nil, "trust the signer whose verifier is in this `FILE`, as signing.pub of a manager (repeatable; default: trusted_signers of the configuration, and this host)")
	return c
}

const drillVerifyExitHelp = `
Exit codes:
  0    a trusted signer wrote it, and it says that the snapshot was recovered
  1    failed; or a trusted signer wrote it, and it reports a failed drill
  2    bad usage or bad configuration
  5    changed, not signed, signed by an untrusted signer, or not a report
  130  interrupted
`

// verifiedReport is the output of `drill verify`. Report is nil if the file's format
// holds only part of the report.
type verifiedReport struct {
	File     string        `json:"file"`
	SignedBy string        `json:"signed_by"`
	Proven   bool          `json:"proven"`
	Report   *drill.Report `json:"report,omitempty"`
}

func runDrillVerify(s *terminal.Streams, o *drillVerifyOptions, args []string) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	file := drill.LastPath(cfg.StateDir)
	if len(args) > 0 {
		file = args[0]
	}
	trusted, err := o.trusted(cfg)
	if err != nil {
		return err
	}
	text, signature, err := readReport(file)
	if err != nil {
		return err
	}
	opened, err := drill.Open(suffix(file), text, signature, trusted)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	v := verifiedReport{file, opened.SignedBy, opened.OK, opened.Report}
	if err := v.print(s, opened.Text, o.json()); err != nil {
		return err
	}
	if !v.Proven {
		return fmt.Errorf("%s: %w", file, drill.ErrNotProven)
	}
	return nil
}

// trusted returns at least one signer, or an error.
func (o *drillVerifyOptions) trusted(cfg config.Config) ([]string, error) {
	files, trusted := o.signers, []string{}
	if len(files) == 0 {
		configured, err := host.TrustedSigners(cfg)
		if err != nil {
			return nil, err
		}
		files, trusted = []string{host.VerifierFile(cfg)}, configured
	}
	for _, file := range files {
		key, err := textfile.Read(file)
		if errors.Is(err, fs.ErrNotExist) && len(o.signers) == 0 {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read verifier: %w", err)
		}
		trusted = append(trusted, string(bytes.TrimSpace(textfile.Normalize(key))))
	}
	if len(trusted) == 0 {
		return nil, usagef("no signer is trusted: give --signer FILE, or trusted_signers in the configuration")
	}
	return trusted, nil
}

func readReport(file string) (text, signature []byte, err error) {
	if text, err = readReportFile(file); err != nil {
		return nil, nil, fmt.Errorf("read report: %w", err)
	}
	signature, err = readReportFile(file + ".sig")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("%w: there is no %s", drill.ErrUnsigned, file+".sig")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read signature of the report: %w", err)
	}
	return text, signature, nil
}

// maxReportBytes limits the size of a report to read, in bytes.
const maxReportBytes = 64 << 20

func readReportFile(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxReportBytes))
}

func (v *verifiedReport) print(s *terminal.Streams, text []byte, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, v)
	}
	_, err := fmt.Fprintf(s.Out, "%s: as %s signed it\n%s", v.File, v.SignedBy, text)
	return err
}
