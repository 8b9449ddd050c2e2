package sim

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	"github.com/moby/swarmkit/v2/manager/encryption"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// fault injects a fault that does not fork the swarm's history.
func (s *swarm) fault(h *host) {
	type fault struct {
		name string
		do   func()
	}
	heal := fault{"everything heals", s.heal}
	backup := fault{"scheduled backup", h.scheduledBackup}
	f := pick(s.world, heal, heal, heal, backup, backup,
		fault{"partition", func() { h.isolated = true }},
		fault{"partition of the leader", func() {
			if leader := s.leader(); leader != nil {
				leader.isolated = true
			}
		}},
		fault{"store outage", func() { h.offline = true }},
		fault{"store outage for all", func() {
			for _, h := range s.hosts {
				h.offline = true
			}
		}},
		fault{"lost responses", func() { h.losesAnswer = true }},
		fault{"killed agent", h.killAgent},
		fault{"power cut", func() { h.crash(s.oneIn(2)) }},
		fault{"demotion", h.demote},
		fault{"new unlock key", s.rotateUnlockKey},
		fault{"expiry", s.expire},
	)
	s.say("FAULT %s: %s", h.id, f.name)
	f.do()
}

func (s *swarm) heal() {
	for _, h := range s.hosts {
		h.isolated, h.offline, h.losesAnswer = false, false, false
		if h.raft == nil {
			h.boot(false)
		}
		if h.agent == nil {
			h.startAgent()
		}
	}
}

func (w *world) heal() {
	w.say("everything heals")
	for _, s := range w.swarms {
		if s.live() {
			s.heal()
		}
	}
}

// scheduledBackup has a write barrier if the manager can make one.
func (h *host) scheduledBackup() {
	if h.raft == nil || h.offline || h.tip.objects[h.cluster] == nil {
		return
	}
	var mark func(context.Context) (snapshot.WriteBarrier, error)
	if leader := h.swarm.leader(); leader != nil && h.connected() && leader.connected() && h.tip == leader.tip && h.tip.members[h.self.RaftID] != nil && h.oneIn(2) {
		mark = func(context.Context) (snapshot.WriteBarrier, error) { return leader.mark(), nil }
	}
	m, err := h.backup(h.Context(), h.store, mark)
	if err != nil && !errors.Is(err, snapshot.ErrExist) { // two hosts of one node, in one millisecond
		h.Fatalf("BACKUP of %s: %v", h.id, err)
	}
	if err == nil {
		h.swarm.bases = append(h.swarm.bases, m)
	}
}

func (h *host) demote() {
	s := h.swarm
	leader := s.leader()
	if leader == nil || leader == h || len(s.where(func(p *host) bool { return s.head.isManager(p.self.NodeID) })) < 3 {
		return
	}
	node := managerNode(h.self.NodeID)
	node.Spec.DesiredRole = api.NodeRoleWorker
	leader.write(api.StoreActionKindUpdate, node)
}

func (s *swarm) rotateUnlockKey() {
	if leader := s.leader(); leader != nil && s.autolock {
		cluster := leader.tip.objects[s.cluster].(*api.Cluster).Copy()
		setUnlockKey(cluster, encryption.GenerateSecretKey())
		leader.write(api.StoreActionKindUpdate, cluster)
	}
}

func setUnlockKey(cluster *api.Cluster, kek []byte) {
	cluster.Spec.EncryptionConfig.AutoLockManagers = true
	cluster.UnlockKeys = []*api.EncryptionKey{{Subsystem: ca.ManagerRole, Key: kek}}
}

// expire applies the shortest possible retention policy.
func (w *world) expire() {
	ctx := w.Context()
	plan, err := snapshot.PlanExpiry(ctx, w.store, w.cluster+"/", snapshot.Policy{Last: 1, AllowShrink: true}, nil, time.Now())
	w.must(err)
	plans, err := delta.PlanRetention(ctx, w.store, plan, keep, time.Now())
	w.must(err)
	done, err := snapshot.Expire(ctx, w.store, plan)
	w.must(err)
	w.say("expiry removes %v", done.Removed)
	for _, p := range plans {
		_, err := delta.Expire(ctx, w.store, p, nil)
		w.must(err)
		w.say("expiry removes %d old deltas, and keeps the bases %v", len(p.Old), p.Bases)
	}
}

// deleteObjects empties the store, or deletes some of its objects.
func (w *world) deleteObjects() {
	share, salt := pick[uint32](w, 1, 4, 10), w.Int()
	w.say("INCIDENT one in %d objects is deleted", share)
	for o, err := range w.store.List(w.Context(), "") {
		// Names have random parts that do not follow from the seed.
		w.must(err)
		if crc32.ChecksumIEEE(fmt.Append(nil, salt, o.Modified.UnixMilli(), path.Ext(o.Name)))%share == 0 {
			w.say("deleted %s", o.Name)
			w.must(w.store.Delete(w.Context(), o.Name))
		}
	}
	w.damaged = true
	for _, s := range w.swarms {
		clear(s.shipped)
		s.bases = nil
	}
}
