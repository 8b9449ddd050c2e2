package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// PolicyChange has rules as the operator has typed them.
type PolicyChange struct{ Exclude, Include, Share, Set, Remove []string }

func (c PolicyChange) isEmpty() bool {
	return len(c.Exclude)+len(c.Include)+len(c.Share)+len(c.Set)+len(c.Remove) == 0
}

// PolicyResult is the policy after a change, without its commands.
type PolicyResult struct {
	workload.Policy
	// Stops describes what had backups before the change, and gets none after it.
	Stops []string `json:"stops_protecting,omitempty"`
}

// ChangePolicy applies all of a change or nothing. It refuses a change that makes the settings of a service invalid, and
// warns of each rule that matches nothing.
func ChangePolicy(ctx context.Context, h *host.Host, c PolicyChange) (PolicyResult, error) {
	s, err := volume.Open(ctx, h)
	if err != nil {
		return PolicyResult{}, err
	}
	return ChangePolicyIn(ctx, s, c)
}

// ChangePolicyIn is ChangePolicy for a swarm that is open.
func ChangePolicyIn(ctx context.Context, s *volume.Swarm, c PolicyChange) (PolicyResult, error) {
	var before, after workload.Policy
	_, err := s.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		before = *p
		if err := c.Apply(p); err != nil {
			return err
		}
		after = *p
		return checkSettings(s, before, after)
	})
	if err != nil {
		return PolicyResult{}, err
	}
	before.Created = s.Inventory.Model.Policy().Created
	after.Created = before.Created
	result := PolicyResult{Policy: after}
	result.Set = redactSettings(after.Set)
	if c.isEmpty() && len(after.Exclude)+len(after.Shares)+len(after.Set) == 0 {
		return result, nil
	}
	review := newPolicyReview(ctx, s, !c.isEmpty())
	result.Stops = review.stopped(before, after)
	for _, rule := range slices.Concat(review.idleRules(after), review.idleShares(after), review.idleOnNodes(ctx, before, after)) {
		s.Host.Noticef("warning: %s", rule)
	}
	return result, nil
}

// checkSettings refuses a policy that makes the settings of a service invalid. It accepts settings that were
// invalid before, so that they do not block a change.
func checkSettings(s *volume.Swarm, before, after workload.Policy) (failed error) {
	for _, service := range s.Inventory.Model.WithPolicy(after).DataServices() {
		if service.Err != nil && workload.Resolve(service.Service, before, nil).Err == nil {
			failed = errors.Join(failed, fmt.Errorf("the policy is unchanged, because the settings of service %s would be invalid: %w", service.Name, service.Err))
		}
	}
	if failed != nil {
		return host.UsageError{Err: failed}
	}
	return nil
}

func redactSettings(rules []string) (redacted []string) {
	for _, rule := range rules {
		key, _, _ := strings.Cut(rule, "=")
		if _, name, _ := strings.Cut(key, ":"); slices.Contains([]string{"dump", "restore", "check"}, name) {
			rule = key + "=(redacted)"
		}
		redacted = append(redacted, rule)
	}
	return redacted
}

// Apply edits the rules of a policy.
func (c PolicyChange) Apply(p *workload.Policy) (failed error) {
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
	for _, rule := range c.Share {
		failed = errors.Join(failed, p.AddShare(rule))
	}
	for _, rule := range c.Set {
		failed = errors.Join(failed, p.AddSetting(rule))
	}
	if failed != nil {
		return host.UsageError{Err: failed}
	}
	return nil
}
