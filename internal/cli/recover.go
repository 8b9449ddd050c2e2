package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// recoverOptions are the flags of plan and run. The same flags give the same token.
type recoverOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	outputOptions
	snapshotSource
	otherOptions
	servingOptions
	rewindOptions
	dir, method, advertise string
	managers               []string
	discardTail            bool
	acceptLoss             bool
	tls                    engine.TLS
	again                  string // see flagsAgain
}

func (o *recoverOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	o.snapshotSource.AddFlags(c)
	o.otherOptions.AddFlags(c)
	o.servingOptions.AddFlags(c)
	o.rewindOptions.AddFlags(c)
	f := c.Flags()
	f.StringVar(&o.dir, "dir", "", "swarm `DIRECTORY` of the survivor (default: that of this manager)")
	f.StringVar(&o.method, "method", "auto", "auto, force-new-cluster or rebuild")
	f.StringVar(&o.advertise, "advertise-addr", "", "new `ADDRESS` of the survivor (default: the one in the log)")
	f.StringArrayVar(&o.managers, "manager", nil, "`NAME=URL` of another manager: its host name and docker host or context (repeatable, in this order)")
	f.BoolVar(&o.discardTail, "discard-tail", false, "drop the entries beyond the commit index on disk")
	f.BoolVar(&o.acceptLoss, "accept-loss", false, "give up the entries after a damaged part of the log")
	f.StringVar(&o.tls.CACert, "tlscacert", "", "CA certificate `FILE` for tcp:// managers")
	f.StringVar(&o.tls.Cert, "tlscert", "", "client certificate `FILE` for tcp:// managers")
	f.StringVar(&o.tls.Key, "tlskey", "", "client key `FILE` for tcp:// managers")
	must(c.RegisterFlagCompletionFunc("method", cobra.FixedCompletions([]string{"auto", "force-new-cluster", "rebuild"}, cobra.ShellCompDirectiveNoFileComp)))
}

func (o *recoverOptions) Validate() error {
	switch o.method {
	case "auto", string(recovery.ForceNewCluster), string(recovery.Rebuild):
		return o.outputOptions.Validate()
	}
	return usagef("unknown method %q: auto, force-new-cluster or rebuild", o.method)
}

// target is what a recovery works on. Close it when done.
type target struct {
	cfg     config.Config
	gather  recovery.GatherOptions
	plan    recovery.PlanOptions
	outage  *dockerd.Outage
	others  []*engine.Client
	agents  *recoveryAgents
	fetched fetchedSnapshot
}

func (t *target) close() {
	t.outage.Client.Close()
	for _, c := range t.others {
		c.Close()
	}
	t.agents.Close()
	t.fetched.close()
}

func (o *recoverOptions) open(ctx context.Context, s *terminal.Streams) (*target, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	cfg, err := o.Load()
	if err != nil {
		return nil, err
	}
	t := &target{cfg: cfg, plan: recovery.PlanOptions{
		Method: recovery.Method(strings.TrimPrefix(o.method, "auto")), Advertise: o.advertise,
		DiscardTail: o.discardTail, AcceptLoss: o.acceptLoss, Fenced: o.fenced,
	}}
	dockerHost := o.dockerHostOptions.Resolve(cfg)
	if t.outage, err = newOutage(s, cfg, dockerHost, &o.keyOptions, o.configOptions.Path); err != nil {
		return nil, err
	}
	t.outage.SkipQuorumCheck = true
	host.SaveMemory()
	t.gather = recovery.GatherOptions{Dir: o.dir, Survivor: engine.Daemon{Client: t.outage.Client}, Prober: engine.Prober{}, ZoneLabel: cfg.ZoneLabel}
	t.gather.Addrs, _ = hostAddrs() // not known where a unit allows no netlink
	t.gather.Host, t.gather.Advertise = thisHost(), o.advertise
	t.gather.DirUnverified = o.dir != "" && o.dir != cfg.SwarmDir
	if t.gather.Dir == "" {
		t.gather.Dir, err = host.SwarmDir(ctx, cfg, dockerHost)
	}
	if err != nil {
		return nil, err
	}
	if t.gather.Key, err = o.keyOptions.Read(ctx, cfg); err != nil {
		return nil, err
	}
	if err := o.snapshotSource.add(t); err != nil {
		return nil, err
	}
	o.servingOptions.add(t)
	if err := o.rewindOptions.add(t); err != nil {
		return nil, err
	}
	o.otherOptions.add(s, t)
	if t.agents = newRecoveryAgents(cfg, t.gather.Dir, t.fetched.files, t.gather.Key); t.agents != nil {
		t.gather.Agents = t.agents
	}
	return t, o.connect(t)
}

func (o *recoverOptions) connect(t *target) error {
	for _, m := range o.managers {
		name, url, ok := strings.Cut(m, "=")
		if !ok || name == "" || url == "" {
			return usagef("--manager %q: want NAME=URL", m)
		}
		d, client, err := o.dial(name, url)
		if err != nil {
			return host.UsageError{Err: err}
		}
		t.others = append(t.others, client)
		t.gather.Managers = append(t.gather.Managers, d)
	}
	return nil
}

func newRecoverCommand(s *terminal.Streams) *cobra.Command {
	c := group("recover", "Rebuild the managers of a swarm that lost its quorum",
		newRecoverEvidenceCommand(s), newRecoverPlanCommand(s), newRecoverRunCommand(s), newRecoverStatusCommand(s), newRecoverRollbackCommand(s), newRecoverUnfenceCommand(s), newRecoverWorkerCommand(s),
		newRecoverUndeleteCommand(s))
	c.SuggestFor = []string{"restore"}
	return c
}

// flagsAgain returns the flags that c shares with the command next, quoted for a shell.
// It omits flags that apply to one run only, and key commands, which may contain the
// key.
func flagsAgain(c, next *cobra.Command) string {
	var b strings.Builder
	c.Flags().SortFlags = false
	c.Flags().Visit(func(f *pflag.Flag) {
		switch f.Name {
		case "output", "confirm", "rewind-to", "at", "unlock-key-command":
			return
		}
		if next.Flags().Lookup(f.Name) != nil {
			b.WriteString(flagWords(f))
		}
	})
	if c.Flags().Changed("unlock-key-command") {
		b.WriteString(", and the same --unlock-key-command")
	}
	return b.String()
}

func flagWords(f *pflag.Flag) string {
	values := []string{f.Value.String()}
	if list, ok := f.Value.(pflag.SliceValue); ok {
		values = list.GetSlice()
	}
	switch f.Value.Type() {
	case "bool":
		return " --" + strings.TrimSuffix(f.Name+"="+values[0], "=true")
	case "stringSlice":
		values = []string{strings.Join(values, ",")}
	}
	words := ""
	for _, value := range values {
		words += " --" + f.Name + " " + shellWord(value)
	}
	return words
}

// shellWord quotes a word for a shell if it needs quotes.
func shellWord(s string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@%+=:,./_-"
	if s != "" && strings.Trim(s, plain) == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
