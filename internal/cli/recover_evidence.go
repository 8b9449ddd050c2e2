package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverEvidenceCommand(s *terminal.Streams) *cobra.Command {
	o, out := hostOptions{}, outputOptions{}
	dir, timeout := "", 10*time.Second
	c := &cobra.Command{
		Use:   "evidence",
		Short: "Show how far this manager's log goes; needs no key and changes nothing",
		Long: `Show who this manager is, how far its log goes, and what its daemon says. All of
it is unencrypted on disk: no unlock key is needed, and no secret is shown.

Where several managers are left, the one with the newest log is recovered:
"recover plan --survivor FILE" takes what this prints with -o json on another
manager.
` + exitHelp,
		Example: `  swarmdr recover evidence
  swarmdr recover evidence -o json`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			pos, err := restore.Evidence(ctx, h, dir)
			if err != nil {
				return err
			}
			if out.json() {
				return terminal.WriteJSON(s.Out, pos)
			}
			_, err = fmt.Fprint(s.Out, formatPosition(pos))
			return err
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	c.Flags().StringVar(&dir, "dir", "", "swarm `DIRECTORY` (default: that of this manager)")
	durationVar(c.Flags(), &timeout, "limit", timeout, "how long to wait for the daemon")
	must(c.Flags().MarkHidden("limit"))
	return c
}

func formatPosition(p *recovery.Position) string {
	var b strings.Builder
	fmt.Fprintf(&b, "manager  %s, node %s, %s\n", sanitize.Text(p.Hostname), p.NodeID, p.Addr)
	fmt.Fprintf(&b, "cluster  %s\n", p.ClusterID)
	fmt.Fprintf(&b, "log      term %d, index %d, commit %d on disk\n", p.Term, p.Index, p.Commit)
	if p.Torn {
		fmt.Fprintln(&b, "         the last record is half written, and not counted")
	}
	if p.Damage != "" {
		fmt.Fprintf(&b, "         DAMAGED: it ends before %s\n", p.Damage)
	}
	engine := strings.TrimSpace(p.Engine.Engine + ", " + p.Engine.State + " " + p.Engine.Error)
	if p.EngineError != "" {
		engine = "does not answer: " + p.EngineError
	}
	if p.Stopped {
		engine = "stopped"
	}
	fmt.Fprintf(&b, "engine   %s\n", sanitize.Text(engine))
	if h := p.Hold; h != nil {
		fmt.Fprintf(&b, "held     since %s for the recovery %s of node %s; `swarmdr recover unfence` ends it\n", units.Timestamp(h.Since), h.Token, h.From)
	}
	return b.String()
}
