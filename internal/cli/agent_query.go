package cli

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type agentQueryOptions struct {
	hostOptions
	dir, runs string
}

// newAgentQueryCommand answers a query of the agent in JSON, errors included.
func newAgentQueryCommand(s *terminal.Streams) *cobra.Command {
	o := agentQueryOptions{}
	o.checksReplacement = true
	c := &cobra.Command{
		Use:    "query TOPIC",
		Short:  "Answer a query of the agent",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			answer, err := o.answer(c.Context(), s, args[0])
			if err != nil && c.Context().Err() != nil {
				return err
			}
			if err != nil {
				answer.Error, answer.ErrorKind = err.Error(), errkind.Of(err)
			}
			return terminal.WriteJSON(s.Out, answer)
		},
	}
	o.AddFlags(c, withEngine)
	c.Flags().StringVar(&o.dir, "dir", "", "swarm `DIRECTORY` (default: this manager's)")
	c.Flags().StringVar(&o.runs, "runs", "[]", "the command lines of the schedules, in `JSON`")
	return c
}

func (o *agentQueryOptions) answer(ctx context.Context, s *terminal.Streams, topic string) (answer agent.Observed, err error) {
	if topic == agent.TopicRuns {
		var runs [][]string
		err = json.Unmarshal([]byte(o.runs), &runs)
		cfg := config.Config{}
		for _, run := range runs {
			cfg.Schedules = append(cfg.Schedules, config.Schedule{Run: run})
		}
		checkRuns(&cfg, func(field, text string) {
			answer.Problems = append(answer.Problems, config.Problem{Field: field, Text: text})
		})
		return answer, err
	}
	h, err := o.openHost(ctx, s)
	if err != nil {
		return answer, err
	}
	defer h.Close()
	cfg := h.Config
	cfg.SwarmDir = cmp.Or(o.dir, cfg.SwarmDir)
	return agent.Query(ctx, h.WithConfig(cfg), topic)
}
