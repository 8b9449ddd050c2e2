package cli

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

type evidenceOptions struct {
	configOptions
	dockerHostOptions
	outputOptions
	dir   string
	limit time.Duration
}

func newRecoverEvidenceCommand(s *terminal.Streams) *cobra.Command {
	o := evidenceOptions{}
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
		RunE: func(c *cobra.Command, _ []string) error { return runRecoverEvidence(c.Context(), s, &o) },
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	c.Flags().StringVar(&o.dir, "dir", "", "swarm `DIRECTORY` (default: that of this manager)")
	c.Flags().DurationVar(&o.limit, "limit", evidenceLimit, "how long to wait for the daemon")
	must(c.Flags().MarkHidden("limit"))
	return c
}

const evidenceLimit = 10 * time.Second

func runRecoverEvidence(ctx context.Context, s *terminal.Streams, o *evidenceOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	host := o.Resolve(cfg)
	ctx, cancel := context.WithTimeout(ctx, o.limit)
	defer cancel()
	client, err := engine.Connect(host, engine.Options{})
	if err != nil {
		return err
	}
	defer client.Close()
	dir, err := thisDir(ctx, cfg, host, o.dir)
	if err != nil {
		return err
	}
	pos, err := recovery.ReadPosition(dir)
	if err != nil {
		return err
	}
	pos.Hostname, _ = os.Hostname()
	if pos.Hold, err = dockerd.ReadHold(cfg.StateDir); err != nil {
		return err
	}
	pos.Addrs, _ = hostAddrs() // not known to a child of an agent whose unit allows no netlink
	pos.Ask(ctx, engine.OwnDaemon{Daemon: engine.Daemon{Client: client}})
	if o.json() {
		return terminal.WriteJSON(s.Out, pos)
	}
	_, err = fmt.Fprint(s.Out, positionText(pos))
	return err
}

func positionText(p *recovery.Position) string {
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
		fmt.Fprintf(&b, "held     since %s for the recovery %s of node %s; `swarmdr recover unfence` ends it\n", h.Since.UTC().Format(time.RFC3339), h.Token, h.From)
	}
	return b.String()
}
