package restore_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// record runs the backups, notes what each new one should contain, and restores it.
func (m *model) record(o volumebackup.Options) []*volumebackup.Outcome {
	outcomes, err := m.TryBackUp(o)
	m.Logf("backup of %v: %v", o.Services, err)
	for _, one := range outcomes {
		if one.Backup != nil {
			m.noteBackup(one.Backup, o.Accept)
			m.checkRestore(one.Backup)
		}
	}
	if !m.everLostObject && slices.ContainsFunc(m.Backups(""), func(b *volumes.Backup) bool { return b.Damaged }) {
		m.Error("the retention has damaged a backup")
	}
	return outcomes
}

func (m *model) noteBackup(b *volumes.Backup, isAccepted bool) {
	m.wishes.begun[b.Service] = true
	m.mayLackLogs[b.Name()] = m.mayOmitLogs(b.Service)
	m.truth[b.Name()] = map[place]files{}
	for _, p := range b.Parts {
		at, u := place{b.NodeID, p.Data}, use{b.Service, p.Data}
		m.truth[b.Name()][at] = nodetest.Files(m.T, pathOf(m.world, at))
		if isAccepted {
			delete(m.protected, u)
		}
		if len(b.Suspect) > 0 {
			continue
		}
		i, found := m.newestGood[u]
		isOverruled := isAccepted && found && m.good[i].nodeID == b.NodeID // even if a task has been elsewhere since
		if m.last[u] == b.NodeID || isOverruled {
			m.newestGood[u] = len(m.good)
		}
		m.good = append(m.good, goodCopy{at, filesAt(m.world, at), m.mayLackLogs[b.Name()]})
	}
}

func (m *model) runBackups() {
	outcomes := m.record(volumebackup.Options{})
	inv, claimed := m.Inventory(), m.calledProtected()
	m.checkDrillChoices(claimed)
	m.checkAgreement()
	for u, nodeID := range m.last {
		isClaimed := slices.Contains(claimed, u.service) && !m.isExcluded(u)
		if isClaimed || m.isWanted(u) {
			one, _ := find.First(outcomes, func(o *volumebackup.Outcome) bool { return o.Service == u.service && o.Hostname == nodeID })
			m.checkOutcome(u, inv.Service(u.service), one, isClaimed)
		}
	}
	m.hasLostObject = m.hasLostObject && slices.ContainsFunc(m.Backups(""), func(b *volumes.Backup) bool {
		return !b.Damaged && !slices.ContainsFunc(outcomes, func(o *volumebackup.Outcome) bool { return o.Backup != nil && o.Backup.Repository == b.Repository })
	})
	m.isCopyNewer = false
}

// checkOutcome judges what a complete run has done for some data. one may be nil.
func (m *model) checkOutcome(u use, s *inventory.Service, one *volumebackup.Outcome, isClaimed bool) {
	nodeID := m.last[u]
	hasFiles := len(nodetest.Files(m.T, pathOf(m.world, place{nodeID, u.data}))) > 0
	hasBackup := one != nil && one.Backup != nil && one.Backup.Covers(u.data)
	isNamed := one != nil && one.Error != ""
	isGood := hasBackup && !isNamed
	if hasBackup && m.isMistyped(u.service) { // the label is an error in each run
		isGood = len(one.Backup.Suspect)+len(one.Backup.Omitted) == 0
	}
	if hasFiles && !isGood && !isNamed {
		m.Errorf("%v on %s is neither protected nor named: %+v", u, nodeID, one)
	}
	hasLostCommands := m.hasDump(u.service) && m.Spec(u.service).Labels[workload.DumpLabel] == ""
	mustContinue := isClaimed || (m.isMistyped(u.service) && !hasLostCommands)
	if hasFiles && !hasBackup && mustContinue && !m.hasEmptyDump(u.service, nodeID) {
		m.Errorf("%v on %s has got no backup: %+v", u, nodeID, one)
	}
	if one != nil && one.Backup != nil && !isGood && !strings.Contains(m.Findings(u.service), "on "+nodeID) {
		m.Errorf("%v on %s has a new backup that is not good, but no finding: %s", u, nodeID, one.Error)
	}
	if from, ok := m.protected[u]; ok && (from != nodeID || !hasFiles) {
		m.checkLoss(u, s, nodeID, isGood)
	} else if isGood && hasFiles {
		m.protected[u] = nodeID
	}
}

// hasEmptyDump is the one reason why a run may fail for a service that stays protected by its last backup.
func (m *model) hasEmptyDump(service, nodeID string) bool {
	return m.hasDump(service) && len(filesAt(m.world, place{nodeID, workload.Data{Kind: workload.Volume, Source: service}})) == 0
}

// checkLoss applies to data that has been emptied or left behind, and that nobody has accepted as such.
func (m *model) checkLoss(u use, s *inventory.Service, nodeID string, isGood bool) {
	if isGood {
		m.Errorf("%v on %s is lost, but its backup is reported as good", u, nodeID)
	}
	it := volume.ItemOf(s, workload.Home{NodeID: nodeID})
	if it == nil {
		return
	}
	b, _ := volumerestore.DefaultBackup(it)
	if b == nil || !m.hasData(b) {
		m.Errorf("%v on %s is lost, and a restore would choose %v", u, nodeID, b)
	}
}

func (m *model) hasData(b *volumes.Backup) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(m.truth[b.Name()])), func(f files) bool { return len(f) > 0 })
}

// checkRestore restores a backup into new mounts of another host, and compares it with the truth.
func (m *model) checkRestore(b *volumes.Backup) {
	if b.Method == workload.Save { // checkClaims loads the images
		return
	}
	index, err := volume.ReadIndex(m.Context(), m.Host, m.Cluster)
	require.NoError(m, err)
	password, err := m.RestoreOptions(volumerestore.Options{}).Password(m.Context(), m.Host, index, b)
	require.NoError(m, err)
	backend, err := host.ResticBackend(b.Store)
	require.NoError(m, err)
	request := node.Request{
		Op: node.Restore, Method: b.Method, Repository: b.Repository, Password: password, Backend: &backend,
		Snapshots: b.SnapshotIDs(), RestoreID: volumes.NewRestoreID(b), Timeout: time.Second, ServiceID: "scratch",
	}
	dir := m.TempDir()
	for i, p := range b.Parts {
		p.Data = workload.Data{Kind: workload.Bind, Source: fmt.Sprint(dir, "/", i)}
		request.Mounts = append(request.Mounts, node.Mount{Part: p})
	}
	_, err = m.scratch.Do(request)
	if i := slices.IndexFunc(b.Parts, func(p volumes.Part) bool { return p.Dumped != "" }); i >= 0 && err == nil {
		m.scratch.Run("scratch", "scratch")
		request.Op, request.Command = node.Load, []string{"sh", "-c", `cat >"$0"/rows`, request.Mounts[i].Source}
		_, err = m.scratch.Do(request)
		m.scratch.Stop("scratch")
	}
	if err != nil {
		m.Errorf("backup %s does not restore: %v", b.Name(), err)
		return
	}
	for i, p := range b.Parts {
		want, got := m.truth[b.Name()][place{b.NodeID, p.Data}], nodetest.Files(m.T, request.Mounts[i].Source)
		if m.mayLackLogs[b.Name()] { // a copy that services share has the files that any of them wants
			want = withoutLogs(want)
			got = withoutLogs(got)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			m.Errorf("%s in backup %s differs:\n%s", p.Data, b.Name(), diff)
		}
	}
}

// seen returns what the tasks of some services have of the data that the operator wants.
func (m *model) seen(services ...string) map[string]files {
	all := map[string]files{}
	for _, service := range services {
		for _, t := range running(m.world, service) {
			for _, mount := range m.Spec(service).Mounts {
				d := volumetest.DataOf(mount, t.Slot)
				if !m.isWanted(use{service, d}) {
					continue
				}
				found := filesAt(m.world, place{t.NodeID, d})
				if m.mayOmitLogs(service) {
					found = withoutLogs(found)
				}
				all[fmt.Sprint(service, ".", t.Slot, mount.Target)] = found
			}
		}
	}
	return all
}

// accept makes good backups of the current data, and reports whether that has worked.
func (m *model) accept(services ...string) bool {
	m.writeAll()
	outcomes := m.record(volumebackup.Options{Services: services, Accept: true})
	return !slices.ContainsFunc(outcomes, func(o *volumebackup.Outcome) bool { return o.Error != "" })
}

func (m *model) restoreAfterWrites(service string) {
	if len(m.seen(service)) == 0 || m.hasLostObject || !m.accept(service) {
		return
	}
	want := m.seen(service)
	m.writeAll()
	written := m.seen(service)
	replaced := m.scopeOf(service)
	if plan, _, err := m.PlanAndRestore(service, volumerestore.Options{KeepOld: true}); err != nil {
		m.Logf("restore: %v", err)
		want = written
	} else {
		checkReportedLosses(m.world, replaced, plan)
	}
	m.track()
	if diff := cmp.Diff(want, m.seen(service)); diff != "" {
		m.Errorf("after the restore, the tasks of %s differ:\n%s", service, diff)
	}
}

func (m *model) omitRecovery(reason string) {
	m.Log("no recovery, because " + reason)
	m.lacksRecovery = true
}

func (m *model) checkRecovery() {
	services := slices.DeleteFunc(slices.Clone(m.names), func(name string) bool {
		return !slices.ContainsFunc(m.Spec(name).Mounts, func(mount workload.Mount) bool { return m.isWanted(use{name, volumetest.DataOf(mount, 1)}) })
	})
	if m.Failed() {
		return
	}
	if len(services) == 0 {
		m.omitRecovery("all data is excluded")
		return
	}
	if m.hasLostObject {
		m.accept(services...) // to find the damage
	}
	if !m.accept(services...) {
		m.omitRecovery("a backup has failed")
		return
	}
	want, mapping := m.seen(services...), m.pickHosts()
	m.Logf("recovery of %d mounts onto %v", len(want), mapping)
	for _, p := range m.LoseAll(mapping)() {
		if isExcluded := slices.Contains(m.names, p.Service) && !slices.Contains(services, p.Service); !isExcluded {
			m.Errorf("the recovery has a problem: %+v", p)
		}
	}
	if diff := cmp.Diff(want, m.seen(services...)); diff != "" {
		m.Errorf("after the recovery, the tasks differ:\n%s", diff)
	}
}
