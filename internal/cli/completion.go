package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// completionTimeout bounds the search for names, because the shell waits for it.
const completionTimeout = 2 * time.Second

const choicesAnnotation = "choices"

// setChoices names the values that the shell offers for a flag.
func setChoices(c *cobra.Command, flag string, values []string) {
	must(c.Flags().SetAnnotation(flag, choicesAnnotation, values))
}

// addCompletions attaches the completion of names to all commands, according to the placeholders in their help.
// cobra keeps the functions of flags in a global map, so these commands are never freed.
func addCompletions(c *cobra.Command) {
	for _, sub := range c.Commands() {
		addCompletions(sub)
	}
	if c.ValidArgsFunction == nil {
		c.ValidArgsFunction = completionOfArgs(c.Use)
	}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if complete := completionOfFlag(f); complete != nil {
			must(c.RegisterFlagCompletionFunc(f.Name, complete))
		}
	})
}

func completionOfArgs(use string) cobra.CompletionFunc {
	switch {
	case strings.Contains(use, "SERVICE..."):
		return completeServices
	case strings.Contains(use, " SERVICE"), strings.HasPrefix(use, "service NAME"):
		return firstArgOnly(completeServices)
	case strings.HasPrefix(use, "stack "):
		return firstArgOnly(completeStacks)
	}
	return nil
}

func completionOfFlag(f *pflag.Flag) cobra.CompletionFunc {
	placeholder, _ := pflag.UnquoteUsage(f)
	_, takesPoint := f.Value.(interface{ point() *pointValue })
	switch {
	case f.Annotations[choicesAnnotation] != nil:
		return cobra.FixedCompletions(f.Annotations[choicesAnnotation], cobra.ShellCompDirectiveNoFileComp)
	case takesPoint:
		return completePoints
	case placeholder == "NODE":
		return completeNodes
	case f.Name == "stack":
		return completeStacks
	case f.Name == "service", f.Name == "into-service":
		return completeServices
	}
	return nil
}

func firstArgOnly(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(c, args, prefix)
	}
}

// completeStacks offers the stacks of the running swarm, for a flag or an argument.
func completeStacks(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return offerOfServices(c, prefix, func(s workload.Service) string { return s.Labels[workload.StackLabel] })
}

func completeServices(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return offerOfServices(c, prefix, func(s workload.Service) string { return s.Name })
}

func offerOfServices(c *cobra.Command, prefix string, nameOf func(workload.Service) string) ([]string, cobra.ShellCompDirective) {
	return offerNames(c, prefix, func(ctx context.Context, h *host.Host) (names []string) {
		client, err := h.Engine()
		if err != nil {
			return nil
		}
		swarm, _ := client.Workloads(ctx) // it has the services even if the time ends before it has the tasks
		for _, s := range swarm.Services {
			names = append(names, nameOf(s))
		}
		return names
	})
}

func completeNodes(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return offerNames(c, prefix, func(ctx context.Context, h *host.Host) (names []string) {
		client, err := h.Engine()
		if err != nil {
			return nil
		}
		nodes, _ := client.Nodes(ctx)
		for _, n := range nodes {
			names = append(names, n.Hostname)
		}
		return names
	})
}

// completePoints opens the stores without the state directory, so that it writes nothing there.
func completePoints(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return offerNames(c, prefix, func(ctx context.Context, h *host.Host) (names []string) {
		for _, settings := range h.StoreConfigs() {
			store, err := host.OpenStore(settings)
			if err != nil {
				continue
			}
			points, _ := snapshot.Points(ctx, store, "")
			for _, m := range points {
				names = append(names, m.Point)
			}
		}
		return names
	})
}

// isPlainName matches the names that are safe to pass to a shell. Nodes choose their own host names.
var isPlainName = regexp.MustCompile(`^\w[\w.-]*$`).MatchString

// offerNames lets list search the host that the flags so far describe. It reports no error.
func offerNames(c *cobra.Command, prefix string, list func(context.Context, *host.Host) []string) ([]string, cobra.ShellCompDirective) {
	var o host.Options
	for flag, value := range map[string]*string{
		"config": &o.ConfigFile, "host": &o.DockerHost, "endpoint": &o.Bucket.Endpoint, "region": &o.Bucket.Region,
		"profile": &o.Bucket.Profile, "credentials-file": &o.Bucket.CredentialsFile,
	} {
		*value, _ = c.Flags().GetString(flag) // not every command has it
	}
	o.Stores, _ = c.Flags().GetStringArray("store")
	h, err := host.Open(o)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer h.Close()
	ctx, cancel := context.WithTimeout(c.Context(), completionTimeout)
	defer cancel()
	names := slices.DeleteFunc(list(ctx, h), func(name string) bool { return !isPlainName(name) || !strings.HasPrefix(name, prefix) })
	return slices.Compact(slices.Sorted(slices.Values(names))), cobra.ShellCompDirectiveNoFileComp
}
