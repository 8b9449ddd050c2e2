package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverEvidenceCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	dir := ""
	timeout := 10 * time.Second
	c := &cobra.Command{
		Use:   "evidence",
		Short: "Show how far this manager's log goes; needs no key and changes nothing",
		Long: `Show this manager's identity, the last index of its log, and the state of dockerd.
This data is unencrypted on disk, so no unlock key is needed. No secret is shown.

If several managers are left, recover the one with the newest log. To compare the
logs, run this command with -o json on the other managers, and pass the output to
"recover plan --survivor FILE".
` + exitHelp,
		Example: `  swarmdr recover evidence
  swarmdr recover evidence -o json`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			pos, err := restore.Evidence(ctx, h, dir)
			if errors.Is(err, raftlog.ErrWorkerDir) {
				return errkind.NoLog.Wrap(err)
			}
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
	c.Flags().StringVar(&dir, "dir", "", "swarm `DIRECTORY` (default: this manager's)")
	durationVar(c.Flags(), &timeout, "limit", timeout, "how long to wait for dockerd")
	must(c.Flags().MarkHidden("limit"))
	return c
}

func formatPosition(p *recovery.Position) string {
	var b strings.Builder
	fmt.Fprintf(&b, "manager  %s, node %s, %s\n", sanitize.Text(p.Hostname), p.NodeID, p.Addr)
	fmt.Fprintf(&b, "cluster  %s\n", p.ClusterID)
	fmt.Fprintf(&b, "log      term %d, index %d, commit %d on disk\n", p.Term, p.Index, p.Commit)
	if p.Torn {
		fmt.Fprintln(&b, "         the last record is incomplete and is not counted")
	}
	if p.Damage != "" {
		fmt.Fprintf(&b, "         DAMAGED: the log ends before %s\n", p.Damage)
	}
	engine := strings.TrimSpace(p.Engine.Engine + ", " + p.Engine.State + " " + p.Engine.Error)
	if p.EngineError != "" {
		engine = "unreachable: " + p.EngineError
	}
	if p.Stopped {
		engine = "stopped"
	}
	fmt.Fprintf(&b, "engine   %s\n", sanitize.Text(engine))
	if h := p.Hold; h != nil {
		fmt.Fprintf(&b, "stopped  since %s for the recovery %s of node %s. To start dockerd, run `swarmdr recover unfence`.\n", units.Timestamp(h.Since), h.Token, h.From)
	}
	return b.String()
}
