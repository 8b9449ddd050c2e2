package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// policyReview finds out what rules do, by resolving and judging the swarm with and without them.
type policyReview struct {
	*volume.Swarm
	evidence inventory.Evidence
}

// newPolicyReview surveys the nodes for a review. For a change it also reads the backups, because they preserve
// settings that the swarm has lost.
func newPolicyReview(ctx context.Context, s *volume.Swarm, isChange bool) *policyReview {
	const storeTimeout = 20 * time.Second
	if isChange && len(s.Host.StoreConfigs()) > 0 {
		reading, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		if err := s.ReadBackups(reading, time.Time{}); err != nil {
			s.Host.Noticef("warning: the change may stop more backups than are listed, because the stores cannot be read: %v", err)
		}
	}
	return &policyReview{s, health.EvidenceOf(CheckNodesIn(ctx, withPolicy(s, workload.Policy{Volumes: workload.AllData})))}
}

// withPolicy returns the swarm as it would be with another policy.
func withPolicy(s *volume.Swarm, p workload.Policy) *volume.Swarm {
	other := *s
	other.Inventory = inventory.New(s.Inventory.Model.WithPolicy(p), s.Newest)
	return &other
}

// backedUp describes each mount and each image of which a policy requests backups.
func (r *policyReview) backedUp(p workload.Policy) (all []string) {
	x := withPolicy(r.Swarm, p).Inventory
	for _, s := range x.Services {
		for _, d := range s.Wanted(&inventory.Item{Home: workload.Home{Data: s.LocalData()}}) {
			all = append(all, fmt.Sprintf("%s of %s", d, volume.Describe(s.Name, "")))
		}
	}
	for _, v := range x.Judge(r.evidence) {
		for _, n := range v.Needs {
			if n.Subject.Kind == workload.ImageSubject && (n.Due || n.Usable) && !isImageExcluded(x, n.Subject) {
				all = append(all, n.Subject.Describe())
			}
		}
	}
	return slices.Compact(all)
}

func isImageExcluded(x *inventory.Inventory, image workload.Subject) bool {
	s, _ := find.First(x.Model.Services(), func(s workload.Service) bool { return s.Name == image.Name })
	return x.Model.Policy().ExcludesImage(s.Image)
}

// stopped describes what has backups before a change of the policy, and gets none after it.
func (r *policyReview) stopped(before, after workload.Policy) []string {
	kept := r.backedUp(after)
	all := slices.DeleteFunc(r.backedUp(before), func(text string) bool { return slices.Contains(kept, text) })
	for _, share := range before.Shares {
		if path.IsAbs(share) && !after.ChoosesShare(share) {
			all = append(all, "the data on the share "+share+", unless volumes.bind_paths allows it")
		}
	}
	earlier := withPolicy(r.Swarm, before).Inventory
	var patterns []string
	losers := map[string][]string{}
	for _, s := range withPolicy(r.Swarm, after).Inventory.Services {
		old := earlier.Service(s.Name)
		if old == nil || old.Policy == nil || s.Policy == nil {
			continue
		}
		for _, pattern := range s.Policy.ExcludeFiles {
			if !slices.Contains(old.Policy.ExcludeFiles, pattern) {
				patterns = append(patterns, pattern)
				losers[pattern] = append(losers[pattern], s.Name)
			}
		}
	}
	for _, pattern := range slices.Compact(slices.Sorted(slices.Values(patterns))) {
		all = append(all, fmt.Sprintf("the files that match %s in %s", pattern, words.List(losers[pattern])))
	}
	return all
}

// effect describes all that a policy decides, so that two policies can be compared.
func (r *policyReview) effect(p workload.Policy) string {
	var b strings.Builder
	x := withPolicy(r.Swarm, p).Inventory
	fmt.Fprintln(&b, r.backedUp(p))
	for _, v := range x.Judge(r.evidence) {
		for _, n := range v.Needs {
			fmt.Fprintln(&b, v.Service, n.State, n.Reason)
		}
	}
	for _, n := range r.evidence.Nodes {
		for _, name := range slices.Sorted(maps.Keys(n.Outside)) {
			fmt.Fprintln(&b, p.Excludes("container", name), slices.DeleteFunc(slices.Clone(n.Outside[name]), p.ExcludesData))
		}
	}
	return b.String()
}

// idleRules describes the exclusions that would change nothing if all data were backed up, and the settings that no
// service gets.
func (r *policyReview) idleRules(p workload.Policy) (warnings []string) {
	all := workload.Policy{Volumes: workload.AllData, Include: p.Include, Shares: p.Shares, Created: p.Created}
	without := r.effect(all)
	for _, rule := range p.Exclude {
		all.Exclude = []string{rule}
		if !strings.HasPrefix(rule, "files:") && !r.namesImage(all) && r.effect(all) == without {
			warnings = append(warnings, fmt.Sprintf("the rule %s matches nothing in the swarm now%s", rule, r.overriddenBy(all)))
		}
	}
	for _, rule := range p.Set {
		key, _, _ := strings.Cut(rule, "=")
		name, setting, _ := strings.Cut(key, ":")
		s := withPolicy(r.Swarm, p).Inventory.Service(name)
		switch {
		case name == workload.AnyService:
		case s == nil && !r.IsService(name):
			warnings = append(warnings, fmt.Sprintf("the rule %s matches nothing, because the swarm has no service %s now", key, name))
		case s != nil && s.BackupLabels()[workload.BackupLabel+"."+setting] != "":
			warnings = append(warnings, fmt.Sprintf("the rule %s has no effect, because a label of service %s overrides it", key, name))
		}
	}
	return warnings
}

// idleShares describes the chosen shares on which no service has data.
func (r *policyReview) idleShares(p workload.Policy) (warnings []string) {
	for _, share := range p.Shares {
		p.Shares = []string{share}
		model := r.Inventory.Model.WithPolicy(p)
		hasData := func(s workload.DataService) bool {
			return slices.ContainsFunc(s.LocalData(), func(d workload.Data) bool { return model.IsChosen(s.Service, d) })
		}
		if !slices.ContainsFunc(model.DataServices(), hasData) {
			warnings = append(warnings, fmt.Sprintf("the rule %s matches nothing, because no service is known to have data there", share))
		}
	}
	return warnings
}

// namesImage reports whether a rule for images or registries matches the image of any service, saved or not.
func (r *policyReview) namesImage(p workload.Policy) bool {
	return slices.ContainsFunc(r.Inventory.Model.Services(), func(s workload.Service) bool {
		return p.ExcludesImage(s.Image) || p.ExcludesRegistry(s.Image)
	})
}

// overriddenBy returns a clause that names the services which would be excluded if they had no labels, or "".
func (r *policyReview) overriddenBy(p workload.Policy) string {
	var names []string
	for _, s := range r.Inventory.Model.Services() {
		if len(s.BackupLabels()) > 0 && !s.OptsOut() && workload.Resolve(s.WithBackupLabels(nil), p, nil).Action == workload.Exclude {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ", because the labels of " + words.List(names) + " override it"
}

// idleOnNodes describes the new patterns of files and the new included data that no node has. That takes a survey, so
// older rules are not checked.
func (r *policyReview) idleOnNodes(ctx context.Context, before, after workload.Policy) (warnings []string) {
	var patterns []string
	for _, rule := range after.Exclude {
		if pattern, isPattern := strings.CutPrefix(rule, "files:"); isPattern && !slices.Contains(before.Exclude, rule) {
			patterns = append(patterns, pattern)
		}
	}
	included := slices.DeleteFunc(slices.Clone(after.Include), func(source string) bool { return slices.Contains(before.Include, source) })
	if len(patterns)+len(included) == 0 {
		return nil
	}
	found, isComplete := r.search(ctx, after, patterns)
	if !isComplete {
		return nil
	}
	for _, pattern := range patterns {
		if !slices.ContainsFunc(found, func(f node.Found) bool { return f.SearchTruncated || slices.Contains(f.Matched, pattern) }) {
			warnings = append(warnings, fmt.Sprintf("the rule files:%s matches no file that is backed up now", pattern))
		}
	}
	for _, source := range included {
		if !slices.ContainsFunc(found, func(f node.Found) bool { return f.Source == source && !errors.Is(f.Err(), node.ErrAbsent) }) {
			warnings = append(warnings, fmt.Sprintf("the rule %s matches nothing, because no node has that data now", source))
		}
	}
	return warnings
}

// search surveys the included data, and all other data too if there are patterns to look for.
func (r *policyReview) search(ctx context.Context, p workload.Policy, patterns []string) (found []node.Found, isComplete bool) {
	run := &backupRun{Swarm: withPolicy(r.Swarm, p)}
	services := slices.DeleteFunc(slices.Clone(run.Inventory.Services), func(s *inventory.Service) bool {
		return s.Policy == nil || (len(patterns) == 0 && !s.IsIncluded())
	})
	isComplete = true
	for _, v := range run.surveyNodes(ctx, services, patterns...) {
		found = append(found, v.Found...)
		isComplete = isComplete && v.err == nil
	}
	return found, isComplete
}
