package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// setupObstacle returns the reason why setUpAfterRecovery will fail, if one is known.
func (o *recoverOptions) setupObstacle(k *host.Kit, p *recovery.Plan) string {
	switch {
	case k.Settings == nil:
		return fmt.Sprintf("the run will recover the swarm, but cannot set up backups on this host: %v", k.SettingsErr)
	case p.Evidence.Contents.Autolock && o.lacksKeySource(k):
		return "the run will recover the swarm, but cannot set up backups on this host, because the old managers kept the unlock key out of plain files. Add --unlock-key-command, or run `swarmdr setup --kit` with a key source afterwards."
	}
	return ""
}

// lacksKeySource reports whether setup needs a source for the unlock key on this host.
func (o *recoverOptions) lacksKeySource(k *host.Kit) bool {
	return k.Settings != nil && k.Settings.KeyProtected && o.KeyFile == "" && o.KeyCommand == ""
}

// onStderr returns streams that print their results on stderr. They have no colours, which stderr would show as text.
func onStderr(s *terminal.Streams) *terminal.Streams {
	redirected := *s
	redirected.Out = s.Err
	redirected.Screen = s.ErrScreen
	return &redirected
}

// setUpAfterRecovery runs `swarmdr setup --kit`. Without systemd it leaves the agent to the operator.
func setUpAfterRecovery(ctx context.Context, s *terminal.Streams, o *recoverOptions, k *host.Kit, p *recovery.Plan, handover *setup.Handover) error {
	if o.json() { // stdout has the journal
		s = onStderr(s)
	}
	so := &setupOptions{hostOptions: o.hostOptions, isStep: true, handover: handover, setup: setup.Options{Kit: k, NoAgent: !setup.CanRunAgent()}}
	so.hasNextSteps = !so.setup.NoAgent && !slices.ContainsFunc(o.Named, func(m string) bool { return !strings.Contains(m, "=ssh://") }) && len(o.Named) > 0
	if isOnlyManagerByChoice(p) {
		so.setup.Answers.SingleManager = new(true)
	}
	// These were for reading the snapshot. The credentials may allow nothing else.
	so.Stores = nil
	so.KeyFile = ""
	so.KeyCommand = ""
	so.Bucket = config.Store{Endpoint: o.Bucket.Endpoint}
	if k.Settings != nil && k.Settings.KeyProtected {
		so.KeyFile = o.KeyFile
		so.KeyCommand = o.KeyCommand
	}
	if err := runSetup(ctx, s, so); err != nil {
		usesCron := handover != nil && handover.Cron != nil
		return hinted{fmt.Errorf("the swarm is recovered, but this manager makes no backups yet: %v", err), o.setupHint(k, usesCron)}
	}
	return nil
}

func (o *recoverOptions) setupHint(k *host.Kit, usesCron bool) string {
	const others = "; then repeat this command, or run `swarmdr setup` on each other manager"
	command := "swarmdr setup --kit " + shellQuote(k.Path)
	for _, file := range o.Files {
		command += " --identity " + shellQuote(file)
	}
	switch {
	case usesCron && o.lacksKeySource(k): // that command would start an agent
		return "repeat this command with --unlock-key-file or --unlock-key-command"
	case usesCron:
		return "correct the cause, and repeat this command"
	case o.lacksKeySource(k):
		return "run `" + command + "` with --unlock-key-file or --unlock-key-command" + others
	}
	return "correct the cause, and run `" + command + "`" + others
}

// isOnlyManagerByChoice reports whether the operator has put all old managers on this host.
func isOnlyManagerByChoice(p *recovery.Plan) bool {
	e := &p.Evidence
	isLeft := func(peer recovery.Peer) bool { return !e.Replaces(peer.NodeID) }
	promotes := len(p.Unpromoted) > 0 || slices.ContainsFunc(p.Steps, func(s recovery.Step) bool { return s.Kind == recovery.StepPromote })
	return len(e.Peers) > 0 && len(e.Managers) == 0 && !promotes && !slices.ContainsFunc(e.Peers, isLeft)
}

// setupTasks returns what to do on the new hosts that the run has not set up.
func setupTasks(p *recovery.Plan, usesCron bool) (tasks []string) {
	hosts := map[string][]string{}
	for _, h := range p.Mapping {
		isSetUp := slices.ContainsFunc(p.Steps, func(s recovery.Step) bool { return s.Kind == recovery.StepSetUp && s.Target == h.Option })
		if isSetUp || h.IsHere() || h.Member || h.Shares != nil {
			continue
		}
		command := "swarmdr setup"
		if usesCron && !h.Worker {
			command = health.CronSetup
		}
		hosts[command] = append(hosts[command], h.String())
	}
	for _, command := range slices.Sorted(maps.Keys(hosts)) {
		tasks = append(tasks, "To resume the backups of "+words.List(hosts[command])+", log in there and run `"+command+"`.")
	}
	return tasks
}
