package sim

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// incident may begin another history.
func (w *world) incident() {
	for _, s := range w.swarms {
		if s.clone && w.oneIn(2) {
			s.stop()
		}
	}
	pick(w, w.recoverFromSurvivor, w.recoverFromStore, w.recoverFromStore, w.rewind, w.rollBack,
		w.rehearse, w.cloneByHand, w.emptyLog, w.deleteObjects)()
}

// survivor returns a manager from which a recovery can begin, or nil.
func (s *swarm) survivor() *host {
	if all := s.where(func(h *host) bool { return h.canRecoverAt(h.tip) }); len(all) > 0 {
		return pick(s.world, all...)
	}
	return nil
}

func (h *host) canRecoverAt(at *state) bool {
	return at.members[h.self.RaftID] != nil && at.isManager(h.self.NodeID) && at.objects[h.cluster] != nil
}

// loseSwarm stops the real swarm for a while.
func (w *world) loseSwarm() {
	w.observe()
	w.real.stop()
	w.pass(time.Duration(1+w.IntN(20))*time.Second, false)
}

func (w *world) recoverFromSurvivor() {
	if h := w.real.survivor(); h != nil {
		w.loseSwarm()
		w.real = w.recover(h.image(), "quorum-lost", "", false)
	}
}

func (w *world) recoverFromStore() {
	if at := w.pickPoint(); at != nil {
		w.loseSwarm()
		if h, timeline := w.restoreHost(at); h != nil {
			w.real = w.recover(h, "all-lost", timeline, false)
		}
	}
}

func (w *world) rehearse() {
	if at := w.pickPoint(); at != nil {
		if h, timeline := w.restoreHost(at); h != nil {
			w.recover(h, "all-lost", timeline, true)
		}
	}
}

// pickPoint returns a shipped state of the real swarm or its predecessors that a recovery can use.
func (w *world) pickPoint() *state {
	var all []*state
	for _, at := range w.promised() {
		if !at.of.clone && at.of.shipped[at].manager && time.Since(at.at) < keep-time.Minute {
			all = append(all, at)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return pick(w, pick(w, all...), all[len(all)-1])
}

func (w *world) restoreHost(at *state) (*host, string) {
	timeline := at.of.shipped[at].timeline
	r := w.checkIndex(at, timeline)
	defer r.Close()
	kek, _ := w.keys.Load(r.Manifest.Contents.KeyFingerprint)
	bytes, _ := kek.([]byte)
	h := w.emptyHost(r.Manifest.Contents.NodeID, bytes)
	h.tip = at
	w.must(r.Extract(w.Context(), h.dir()))
	return h, r.Manifest.TimelineID()
}

// rewind truncates the log of a manager.
func (w *world) rewind() {
	old := w.real.survivor()
	if old == nil || old.tip.index <= old.compacted+1 {
		return
	}
	at := old.tip.ancestor(old.compacted + 1 + w.Uint64N(old.tip.index-old.compacted-1))
	if !old.canRecoverAt(at) {
		return
	}
	w.loseSwarm()
	h := old.image()
	dir, err := snapshot.VerifyDir(os.DirFS(old.dir()), old.unlockKey())
	w.must(err)
	segments := dir.Log.Segments()
	file, err := os.Create(filepath.Join(h.dir(), segments[len(segments)-1]))
	w.must(err)
	w.must(dir.Log.WriteLastSegment(file, dir.NodeKey.DEKs(), at.index, nil), file.Close())
	h.tip = at
	w.real = w.recover(h, "rewind", "", false)
}

// recover labels the cluster as package recover does, whose repairs are internal to it.
func (w *world) recover(h *host, cause, parent string, clone bool) *swarm {
	w.must(raftlog.KeepTail(h.dir()))
	dir, err := snapshot.VerifyDir(os.DirFS(h.dir()), h.unlockKey())
	w.must(err)
	before, _ := dir.LastRecovery()
	label, err := json.Marshal(snapshot.Timeline{
		ID: snapshot.NewTimelineID(), Parent: parent, ForkIndex: dir.State.Index, Started: time.Now().Add(h.clockError).UTC(), Cause: cause, Recovery: before.ID,
	})
	w.must(err)
	cluster, err := dir.State.OfKind(raftlog.KindCluster)[0].Edit(dir.State.Index, func(o api.StoreObject) {
		o.(*api.Cluster).Spec.Annotations.Labels = map[string]string{snapshot.TimelineLabel: string(label)}
	})
	deks := dir.NodeKey.DEKs()
	w.must(err, raftlog.Amend(h.dir(), deks, deks, []raftlog.Action{{Op: raftlog.Update, Object: cluster}}))
	if clone {
		cause = "rehearsal"
	}
	s := w.newSwarm(cause, h)
	deposed := !s.parent.head.has(h.tip)
	s.clone = clone
	s.forceNewCluster(h)
	s.unknownFork = deposed && h.compacted >= dir.State.Index
	return s
}

// forceNewCluster ends with a write, because a new leader updates the nodes.
func (s *swarm) forceNewCluster(h *host) {
	h.boot(true)
	s.elect(h)
	h.write(api.StoreActionKindUpdate, managerNode(h.self.NodeID))
	h.startAgent()
}

// rollBack restores VM snapshots of all managers.
func (w *world) rollBack() {
	var images []*host
	for _, h := range w.real.hosts {
		images = append(images, h.image())
	}
	w.pass(storm, true)
	w.loseSwarm()
	w.real = w.newSwarm("rollback", images...)
	w.real.byHand = true
	w.real.heal()
	for try := 0; try < 20 && w.real.leader() == nil; try++ {
		w.real.elect(pick(w, images...))
	}
	if leader := w.real.leader(); leader != nil {
		leader.change()
		leader.mark()
	}
}

// cloneByHand forces a new cluster on a copy of a manager, at once or later.
func (w *world) cloneByHand() {
	old := w.real.survivor()
	if old == nil || old.raft == nil || !old.canRecoverAt(old.tip.ancestor(old.applied)) {
		return
	}
	h := old.image()
	w.pass(pick(w, 0, storm), true)
	s := w.newSwarm("copy", h)
	s.clone, s.byHand = true, true
	s.forceNewCluster(h)
	s.unknownFork = h.compacted > 0
}

// emptyLog starts a manager without its raft directory. The manager initializes a swarm with the same
// IDs.
func (w *world) emptyLog() {
	h := pick(w, w.real.hosts...).image()
	w.must(os.RemoveAll(filepath.Join(h.dir(), "raft")))
	h.tip, h.self.RaftID = &state{}, uint64(w.serial)
	s := w.found(h, delta.CauseEmptyLog)
	s.clone, s.byHand = true, true
}

// replaceFollower demotes the follower that has made the last backup before the period keep. A
// point after the demotion then needs an older snapshot, of a manager that has stayed.
func (w *world) replaceFollower() {
	s := w.real
	leader := s.leader()
	followers := s.where(func(h *host) bool { return h != leader })
	if leader == nil || len(followers) < 2 {
		return
	}
	follower := pick(w, followers...)
	w.say("INCIDENT %s is replaced", follower.id)
	for _, step := range []func(){
		leader.scheduledBackup, follower.scheduledBackup, func() { w.pass(keep+2*w.skew, false) }, follower.demote, func() {}, leader.scheduledBackup,
	} {
		step()
		if leader := s.leader(); leader != nil {
			leader.change()
		}
		w.pass(3*time.Second, false)
	}
	w.observe()
	w.expire()
	for _, at := range w.promised() {
		if at.of == s {
			w.checkIndex(at, s.shipped[at].timeline).Close()
		}
	}
}
