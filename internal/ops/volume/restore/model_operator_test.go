package restore_test

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

const (
	logFile       = "debug.log"
	logPattern    = "*.log"
	mistypedLabel = workload.BackupLabel + ".exlude"
)

// wishes are what the operator has asked for, beside the labels. The oracle reads them by the manual, and never reads the
// swarm's policy, so a remedy that excludes more than its finding is about does not excuse itself.
type wishes struct {
	all, includes bool
	exclusions    []string
	// givesUpCache means that the anonymous volume needs no backup.
	givesUpCache bool
	// everExcludedLogs matters because the settings of the last backup outlive a label or a policy. So does hasLostPolicy.
	everExcludedLogs, hasLostPolicy bool
	// begun has the services and the included data that have had a backup.
	begun map[string]bool
}

func (m *model) operatorEvent(s workload.Service) {
	kind := pick(m, "drop labels", "mistype", "mistype", "label logs", "opt out", "exclude", "exclude", "exclude logs", "remove rule", "include", "set", "remove policy")
	m.Logf("%s (%s)", kind, s.Name)
	switch kind {
	case "drop labels":
		m.Edit(s.Name, func(s *workload.Service) { s.Labels = nil })
	case "mistype":
		m.toggleLabel(s.Name, mistypedLabel, logPattern)
	case "label logs":
		m.toggleLabel(s.Name, workload.ExcludeLabel, logPattern)
		m.wishes.everExcludedLogs = true
	case "opt out":
		m.Edit(s.Name, func(s *workload.Service) { s.Labels = volumetest.Labels("=false") })
	case "exclude":
		target := "target:" + s.Name + ":" + pick(m, s.Mounts...).Target
		m.toggleExclusion(pick(m, "service:"+s.Name, "mount:shared", "mount:"+m.Nodes["n1"].Binds+"/a", target, target))
	case "exclude logs":
		m.toggleExclusion("files:" + logPattern)
		m.wishes.everExcludedLogs = true
	case "remove rule":
		if len(m.wishes.exclusions) > 0 {
			m.toggleExclusion(pick(m, m.wishes.exclusions...))
		}
	case "include":
		require.NoError(m, m.changePolicy(volumebackup.PolicyChange{Include: []string{includedPlace.data.Source}}))
		m.wishes.includes = true
		m.last[use{includedName, includedPlace.data}] = includedPlace.nodeID
	case "set":
		if !m.hasDump(s.Name) {
			require.NoError(m, m.changePolicy(volumebackup.PolicyChange{Set: []string{s.Name + ":pause=true"}}))
		}
	case "remove policy":
		m.State.Policy = workload.Policy{}
		m.wishes = wishes{begun: m.wishes.begun, everExcludedLogs: m.wishes.everExcludedLogs, hasLostPolicy: true}
	}
}

func (m *model) toggleLabel(service, key, value string) {
	m.Edit(service, func(s *workload.Service) {
		if _, isSet := s.Labels[key]; isSet {
			delete(s.Labels, key)
		} else {
			s.Labels[key] = value
		}
	})
}

func (m *model) toggleExclusion(rule string) {
	change := volumebackup.PolicyChange{Exclude: []string{rule}}
	if i := slices.Index(m.wishes.exclusions, rule); i >= 0 {
		change = volumebackup.PolicyChange{Remove: []string{rule}}
		m.wishes.exclusions = slices.Delete(m.wishes.exclusions, i, i+1)
	} else {
		m.wishes.exclusions = append(m.wishes.exclusions, rule)
	}
	m.Logf("policy: %+v", change)
	require.NoError(m, m.changePolicy(change))
}

func (m *model) createPolicy() {
	if m.State.Policy.Created.IsZero() {
		m.State.Policy.Created = time.Now()
	}
}

func (m *model) changePolicy(c volumebackup.PolicyChange) error {
	m.createPolicy()
	_, err := volumebackup.ChangePolicyIn(m.Context(), m.Open(), c)
	return err
}

// chooseAll stands for `swarmdr setup --volumes all`.
func (m *model) chooseAll() {
	m.createPolicy()
	m.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	m.wishes.all = true
}

func (m *model) isMistyped(service string) bool { return m.Spec(service).Labels[mistypedLabel] != "" }

func (m *model) hasValidLabels(service string) bool {
	isForBackups := func(key string) bool { return strings.HasPrefix(key, workload.BackupLabel) }
	return !m.isMistyped(service) && slices.ContainsFunc(slices.Collect(maps.Keys(m.Spec(service).Labels)), isForBackups)
}

// isExcluded reports whether the operator has given up data at each path at which the service mounts it.
func (m *model) isExcluded(u use) bool {
	s := m.Spec(u.service)
	has := func(rule string) bool { return slices.Contains(m.wishes.exclusions, rule) }
	isNamed := has("service:"+s.Name) || has("mount:"+u.data.Source) || (u.data.Kind == workload.Bind && has("mount:"+m.Nodes["n1"].Binds+"/a"))
	switch {
	case u.service == includedName:
		return false
	case s.Labels[workload.BackupLabel] == "false", isNamed && !m.hasValidLabels(s.Name):
		return true
	}
	return !slices.ContainsFunc(s.Mounts, func(mount workload.Mount) bool {
		isSame := volumetest.DataOf(mount, 1) == u.data || volumetest.DataOf(mount, 2) == u.data
		return isSame && !has("target:"+s.Name+":"+mount.Target)
	})
}

// isWanted reports whether each complete run must back up the data. Only an exclusion ends backups that have begun.
func (m *model) isWanted(u use) bool {
	isRequested := m.wishes.all || m.hasValidLabels(u.service)
	if u.service == includedName {
		isRequested = m.wishes.includes
	}
	return (isRequested || m.wishes.begun[u.service]) && !m.isExcluded(u)
}

func (m *model) mayOmitLogs(service string) bool {
	isExcluded := slices.Contains(m.wishes.exclusions, "files:"+logPattern) || m.Spec(service).Labels[workload.ExcludeLabel] != ""
	mayRemember := !m.hasValidLabels(service) && (!m.wishes.all || m.wishes.hasLostPolicy || m.isMistyped(service))
	return isExcluded || (m.wishes.everExcludedLogs && mayRemember)
}

func withoutLogs(all files) files {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(name, _ string) bool { return path.Base(name) == logFile })
	return all
}
