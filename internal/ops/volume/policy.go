package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// PolicyChange has rules as the operator has typed them.
type PolicyChange struct{ Exclude, Include, Set, Remove []string }

// ChangePolicy applies all of a change or nothing, and returns the policy without its commands. It warns of a rule that
// names nothing in the swarm.
func ChangePolicy(ctx context.Context, h *host.Host, c PolicyChange) (workload.Policy, error) {
	s, err := openSwarm(ctx, h)
	if err != nil {
		return workload.Policy{}, err
	}
	var result workload.Policy
	_, err = s.manager.EditPolicy(ctx, func(p *workload.Policy) error {
		err := c.apply(p)
		result = *p
		return err
	})
	if err != nil {
		return result, err
	}
	for _, rule := range result.Exclude {
		kind, name, _ := strings.Cut(rule, ":")
		s.warnIfUnknown(kind, name)
	}
	result.Set = slices.Clone(result.Set)
	for i, rule := range result.Set {
		service, _, _ := strings.Cut(rule, ":")
		s.warnIfUnknown("service", service)
		if key, _, _ := strings.Cut(rule, "="); slices.ContainsFunc([]string{":dump", ":restore", ":check"}, func(name string) bool { return strings.HasSuffix(key, name) }) {
			result.Set[i] = key + "=(redacted)"
		}
	}
	return result, nil
}

func (c PolicyChange) apply(p *workload.Policy) (failed error) {
	for _, rule := range c.Remove {
		if !p.RemoveRule(strings.TrimSpace(rule)) {
			key, _, _ := strings.Cut(rule, "=")
			failed = errors.Join(failed, fmt.Errorf("the policy has no rule %q: `swarmdr volume policy` lists its rules", key))
		}
	}
	for _, rule := range c.Exclude {
		failed = errors.Join(failed, p.AddExclusion(rule))
	}
	for _, rule := range c.Include {
		failed = errors.Join(failed, p.AddInclusion(rule))
	}
	for _, rule := range c.Set {
		failed = errors.Join(failed, p.AddSetting(rule))
	}
	if failed != nil {
		return host.UsageError{Err: failed}
	}
	return nil
}

func (s *swarm) warnIfUnknown(kind, name string) {
	inStack := func(one workload.Service) bool { return one.Labels[workload.StackLabel] == name }
	if kind == "service" && name != workload.AnyService && !s.isService(name) && s.inventory.Service(name) == nil ||
		kind == "stack" && !slices.ContainsFunc(s.inventory.Model.Services(), inStack) {
		s.host.Noticef("warning: the policy names the %s %s, which the swarm does not have now", kind, name)
	}
}
