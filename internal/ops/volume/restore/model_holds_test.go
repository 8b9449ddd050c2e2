package restore_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// commonData is how two services reach the same files.
type commonData string

const (
	sameVolume commonData = "one volume"
	webInside  commonData = "the path of web is inside"
	webAround  commonData = "the path of web is around"
	sameShare  commonData = "one share"
)

// holdCase has a service worker, whose tasks exit, and a healthy service web. Both begin on n1, and n2 has no data.
type holdCase struct {
	common commonData
	// reader is the service that mounts the common data read-only, if any.
	reader string
	// exit is the state in which the tasks of worker end. exitsBefore means that they do so before the restore too.
	exit        string
	exitsBefore bool
	// hasState gives worker a volume of its own, and isPinned a constraint.
	hasState, isPinned bool
	isWebStopped       bool
	// forces chooses the way out of a hold.
	forces bool
}

// TestHoldRules has fixed cases of the kind that TestModel chooses by its seeds.
func TestHoldRules(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]holdCase{
		"completes":           {common: sameVolume, exit: volumetest.TaskComplete, exitsBefore: true, hasState: true},
		"exits after restore": {common: sameVolume, exit: volumetest.TaskComplete, hasState: true},
		"pinned":              {common: sameVolume, exit: volumetest.TaskFailed, exitsBefore: true, hasState: true, isPinned: true},
		"not pinned":          {common: webInside, exit: volumetest.TaskFailed, exitsBefore: true, hasState: true},
		"forced":              {common: sameVolume, exit: volumetest.TaskFailed, exitsBefore: true, reader: "web", forces: true},
		"only a share":        {common: sameShare, exit: volumetest.TaskFailed, exitsBefore: true},
		"only reads":          {common: sameVolume, exit: volumetest.TaskFailed, exitsBefore: true, reader: "worker", isPinned: true},
		"stopped writer":      {common: sameVolume, exit: volumetest.TaskFailed, exitsBefore: true, isPinned: true, isWebStopped: true},
		"fails after restore": {common: webAround, exit: volumetest.TaskFailed, isPinned: true},
	} {
		tests[name] = c.run
	}
	volumetest.Concurrently(t, tests)
}

// randomHoldCase has a random stream of its own, so it does not change the history of a seed.
func randomHoldCase(seed uint64) holdCase {
	m := &model{random: rand.New(rand.NewPCG(seed, 2))}
	c := holdCase{
		common: pick(m, sameVolume, sameVolume, webInside, webAround), reader: pick(m, "", "", "", "web", "worker"),
		exit: pick(m, volumetest.TaskComplete, volumetest.TaskFailed, volumetest.TaskFailed), exitsBefore: !m.oneIn(4),
		hasState: m.oneIn(2), isPinned: m.oneIn(2), isWebStopped: m.oneIn(4), forces: m.oneIn(2),
	}
	if seed >= firstShareSeed && m.oneIn(2) {
		c.common = sameShare
	}
	return c
}

// holdModel restores a service whose tasks exit.
type holdModel struct {
	*world
	holdCase
	mounts  mountedList
	version int
}

func (c holdCase) run(t *testing.T) {
	t.Logf("%+v", c)
	m := &holdModel{world: newWorld(t, "n1", "n2"), holdCase: c}
	m.deployBoth()
	saved := m.writeNext()
	m.BackUp("")
	if c.isWebStopped {
		m.Scale("web", 0)
	}
	exit := volumetest.TaskExit{State: c.exit}
	if !c.exitsBefore {
		exit.Since = time.Now()
	}
	m.SetExit("worker", exit)
	if c.exit == volumetest.TaskFailed && c.exitsBefore {
		saved = m.checkFailingAdvice(saved)
	}
	m.checkTypedRestore(saved)
}

func (m *holdModel) commonMounts() (worker, web workload.Mount) {
	outer := m.Nodes["n1"].Binds + "/srv"
	switch m.common {
	case webInside:
		return volumetest.BindAt(outer, "/uploads"), volumetest.BindAt(outer+"/inner", "/files")
	case webAround:
		return volumetest.BindAt(outer+"/inner", "/uploads"), volumetest.BindAt(outer, "/files")
	case sameShare:
		share := m.SharedDirectory()
		return volumetest.BindAt(share, "/uploads"), volumetest.BindAt(share, "/files")
	default:
		return volumetest.VolumeAt("uploads", "/uploads"), volumetest.VolumeAt("uploads", "/files")
	}
}

func (m *holdModel) deployBoth() {
	worker, web := m.commonMounts()
	worker.ReadOnly = m.reader == "worker"
	web.ReadOnly = m.reader == "web"
	mounts := []workload.Mount{worker}
	if m.hasState {
		mounts = append(mounts, volumetest.VolumeAt("state", "/state"))
	}
	m.Deploy("worker", volumetest.Labels("=true"), mounts...)
	m.Deploy("web", volumetest.Labels("=true"), web)
	if m.isPinned {
		m.pinWorker()
	}
	m.mounts = slices.Concat(mountedOn(m.world, "worker", "n1"), mountedOn(m.world, "web", "n1"))
}

func (m *holdModel) pinWorker() {
	m.Edit("worker", func(s *workload.Service) { s.Constraints = append(slices.Clone(s.Constraints), "node.hostname==n1") })
	m.isPinned = true
}

// writeNext changes each mount, and returns the files by directory.
func (m *holdModel) writeNext() map[string]files {
	m.version++
	for _, one := range m.mounts {
		m.Write(one.dir, files{"rows": page(m.version)})
	}
	all := map[string]files{}
	for _, one := range m.mounts {
		all[one.dir] = filesIn(m.world, one.dir)
	}
	return all
}

func (m *holdModel) checkFiles(problem string, mounts mountedList, want map[string]files) {
	for _, one := range mounts {
		if !maps.Equal(filesIn(m.world, one.dir), want[one.dir]) {
			m.Errorf("%s: the files in %s of %s differ, with version %d", problem, one.Target, one.service, versionIn(one.dir))
		}
	}
}

// checkFailingAdvice runs the restores that status prints before and after the next backup. They must leave alone what web
// writes. It takes the files of the last backup, and returns those of the next.
func (m *holdModel) checkFailingAdvice(healthy map[string]files) map[string]files {
	saved := m.writeNext()
	lines := m.advisedRestores()
	m.BackUp("")
	for _, line := range slices.Compact(append(lines, m.advisedRestores()...)) {
		before := m.writeNext()
		c := m.ParseRestore(line)
		_, err := m.Restore(c.Service, c.Options)
		m.checkFiles(fmt.Sprintf("rollback: `%s` rests only on failing tasks", line), m.mounts.writtenBy("web"), before)
		m.checkFiles(fmt.Sprintf("bytes: after `%s`", line), m.replacedBy(c.Mounts), healthy)
		m.checkHold(err)
	}
	return saved
}

var anyRestore = regexp.MustCompile("swarmdr volume restore[^`]*")

func (m *holdModel) advisedRestores() []string {
	text := m.Findings("worker")
	m.Logf("finding: %s", text)
	m.WantText(text, "keep failing")
	return anyRestore.FindAllString(text, -1)
}

// replacedBy returns the mounts that a restore of worker replaces with these values of --mount.
func (m *holdModel) replacedBy(targets []string) mountedList {
	return m.mounts.of("worker").where(func(one mounted) bool {
		if len(targets) > 0 {
			return slices.Contains(targets, one.Target)
		}
		return !one.ReadOnly || !m.hasState
	})
}

func (m *holdModel) checkTypedRestore(saved map[string]files) {
	before := m.writeNext()
	replaced := m.replacedBy(nil)
	plan, _, err := m.PlanAndRestore("worker", volumerestore.Options{KeepOld: true})
	checkReportedLosses(m.world, restoreScope{"worker", replaced, replaced, m.mounts}, plan)
	m.checkFiles("bytes", replaced, saved)
	m.checkFiles("untouched", m.mounts.where(func(one mounted) bool { return !replaced.overlaps(one) }), before)
	m.checkHold(err)
}

// checkHold takes the error of a restore. A hold may outlast it only to keep the tasks from a node without their data, if they
// fail, or have begun to exit with 0.
func (m *holdModel) checkHold(err error) {
	m.Logf("restore: %v", err)
	hasLocalData := m.hasState || m.common != sameShare
	staysHeld := hasLocalData && !m.isPinned && (m.exit == volumetest.TaskFailed || !m.exitsBefore)
	var want error
	if m.exit == volumetest.TaskFailed || staysHeld {
		want = recovery.ErrServicesDown
	}
	if !errors.Is(err, want) {
		m.Errorf("hold: with %s tasks, the restore returns %v, want %v", m.exit, err, want)
	}
	if staysHeld {
		m.followWayOut(err)
	}
	m.checkReleased()
}

func (m *holdModel) followWayOut(err error) {
	failed, ok := errors.AsType[*recovery.ReleaseError](err)
	if _, isHeld := m.Spec("worker").Hold(); !isHeld || !ok {
		m.Fatalf("hold: worker could start on n2 without its data, but has held=%t after the error %v", isHeld, err)
	}
	_, afterPin, _ := strings.Cut(failed.Remedy, "`docker service update --detach --constraint-add node.hostname==n1 worker`")
	if !strings.Contains(afterPin, "`swarmdr services release worker`") || !strings.Contains(failed.Remedy, "`swarmdr services release worker --force`") {
		m.Errorf("hold: the remedy lacks a way out: %s", failed.Remedy)
	}
	if !m.forces {
		m.pinWorker()
	}
	err = recovery.Release(m.Context(), m.world, "worker", recovery.ReleaseOptions{Force: m.forces, Wait: time.Second})
	if m.forces || m.exit != volumetest.TaskFailed || !errors.Is(err, recovery.ErrServicesDown) { // the tasks still fail
		require.NoError(m, err)
	}
}

func (m *holdModel) checkReleased() {
	for _, s := range m.State.Services {
		var own []string
		if s.Name == "worker" && m.isPinned {
			own = []string{"node.hostname==n1"}
		}
		if _, isHeld := s.Hold(); isHeld || !slices.Equal(s.Constraints, own) {
			m.Fatalf("hold: %s has all its data, but has held=%t and the constraints %q", s.Name, isHeld, s.Constraints)
		}
	}
	if runs := len(running(m.world, "web")) > 0; runs == m.isWebStopped {
		m.Errorf("hold: after the restore, web has running=%t", runs)
	}
}
