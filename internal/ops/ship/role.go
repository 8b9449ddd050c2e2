package ship

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// A standby polls its peers every peerInterval while a store lacks entries, and waits peerTimeout
	// for them. Their sum is the time of a takeover.
	peerInterval = 400 * time.Millisecond
	peerTimeout  = 500 * time.Millisecond
	// peerLag is how long a peer may take to see an entry that this manager has.
	peerLag       = time.Second
	leaderTimeout = 5 * time.Second
)

// role is the state that decides whether this manager ships.
type role struct {
	checkedTerm uint64 // the last term in which dockerd was queried for the leader
	lostTerm    uint64 // a term in which this manager stood for election and lost
	peers       []peer
	polled      time.Time // when the last poll began
	answered    time.Time // when the last completed poll began
	polling     bool
}

// peer is another shipper. Its stores are keyed by the local uploader that ships to the same store.
type peer struct {
	rpc.ShippingStatus
	stores map[*uploader]rpc.ShippingStore
}

func (s Store) address() string { return s.Endpoint + " " + s.URL() }

func (s Store) config() config.Store { return config.Store{URL: s.URL(), Endpoint: s.Endpoint} }

// id identifies a store to peers. The path of a directory does not show whether they share it, but its
// mount marker does.
func (s Store) id() string {
	if dir, ok := s.Store.(*file.Store); ok && dir.MountMarker() != "" {
		return dir.MountMarker()
	}
	return s.address()
}

func (s Store) hasID(id string) bool {
	if dir, ok := s.Store.(*file.Store); ok {
		return dir.HasMountMarker(id)
	}
	endpoint, url, _ := strings.Cut(id, " ")
	return config.Store{URL: url, Endpoint: endpoint}.Location() == s.config().Location()
}

// leads reads from the log whether this manager is the leader: it voted for itself,
// and the term has an entry.
func (s *session) leads() bool {
	end := s.log.End()
	return end.HardState.Vote == end.Self.RaftID && end.HardState.Term == end.Term && end.Term != s.role.lostTerm
}

// confirmLeadership queries dockerd once per term: the log of a candidate that lost looks like the
// winner's log.
func (s *session) confirmLeadership() {
	term := s.log.leadership()
	if s.Peers == nil || !s.leads() || s.role.checkedTerm == term {
		return
	}
	s.role.checkedTerm = term
	s.start(leaderTimeout, func(ctx context.Context) func() {
		leader, err := s.Leader(ctx)
		return func() {
			if err == nil && leader != s.nodeID() {
				s.role.lostTerm = term
			}
		}
	})
}

func (s *session) pollPeers() {
	r := &s.role
	needsPeers := func(u *uploader) bool {
		mayBeBehind := s.lacks(u) || !u.gap.IsZero()
		return mayBeBehind && (!s.leads() || u.at == nil || u.err != nil)
	}
	if s.Peers == nil || r.polling || !slices.ContainsFunc(s.uploaders, needsPeers) || !s.due(r.polled.Add(peerInterval)) {
		return
	}
	begin := time.Now()
	r.polling = true
	r.polled = begin
	s.start(peerTimeout, func(ctx context.Context) func() {
		var peers []peer
		for _, status := range s.Peers(ctx) {
			peers = append(peers, matchStores(status, s.uploaders))
		}
		return func() {
			r.polling = false
			r.peers = peers
			r.answered = begin
			s.adoptPositions()
		}
	})
}

func matchStores(status rpc.ShippingStatus, uploaders []*uploader) peer {
	p := peer{status, map[*uploader]rpc.ShippingStore{}}
	for _, u := range uploaders {
		for _, theirs := range status.Stores {
			// A peer that is still connecting reports only the URL.
			if u.store.hasID(theirs.ID) || (theirs.ID == "" && u.store.config().SameAs(config.Store{URL: theirs.URL})) {
				p.stores[u] = theirs
			}
		}
	}
	return p
}

func (s *session) adoptPositions() {
	for _, p := range s.role.peers {
		for u, theirs := range p.stores {
			if theirs.Position != nil {
				s.adoptPosition(u, theirs)
			}
		}
	}
}

func (s *session) adoptPosition(u *uploader, theirs rpc.ShippingStore) {
	timeline := cmp.Or(theirs.Timeline, snapshot.InitialTimeline)
	at := s.log.adopt(*theirs.Position, u.gap.IsZero() && !s.leads() && u.timeline == timeline)
	if at == nil || !snapshot.IsTimelineID(timeline) {
		return
	}
	if u.timeline != timeline {
		// The peer's dockerd may have been down since before a recovery, or the peer may be a standby
		// that has not seen the new timeline yet.
		keepsOwn := u.at != nil && (!theirs.Active || (u.active && s.leads()))
		if keepsOwn || s.log.recoveredAfter(at.Last.Index, timeline) {
			return
		}
		u.at, u.timeline, s.timeline = nil, timeline, timeline
	}
	// The peer's position affects this uploader's gap only if it is adopted.
	u.moveTo(at)
	if u.at == at {
		u.gap = time.Time{}
	}
}

// storeIsAhead reports whether a peer has shipped more than this log has, as when dockerd here is
// stopped.
func (s *session) storeIsAhead(u *uploader) bool {
	return slices.ContainsFunc(s.role.peers, func(p peer) bool {
		at := p.stores[u].Position
		return at != nil && reaches(at, s.log.leadership(), s.log.last())
	})
}

// awaitsPeers reports whether too little is known of the peers to ship: at the start, and
// for a follower after the swarm was idle.
func (s *session) awaitsPeers() bool {
	r := &s.role
	if !r.polling || s.ending {
		return false
	}
	isOutdated := r.polled.Sub(r.answered) > 4*peerTimeout
	return r.answered.IsZero() || (!s.leads() && isOutdated)
}

// assignRole makes an uploader active unless a peer with higher priority ships to its store.
func (s *session) assignRole(u *uploader) {
	active := s.Peers == nil || s.leads() ||
		(!s.role.answered.IsZero() && !slices.ContainsFunc(s.role.peers, func(p peer) bool { return s.yieldsTo(p, u) }))
	switch {
	case active && !u.active:
		s.Log.Info("this manager ships the log", "store", u.store.URL())
	case !active && u.active:
		s.Log.Info("another manager ships the log", "store", u.store.URL())
	}
	u.active = active
}

func (s *session) yieldsTo(p peer, u *uploader) bool {
	theirs, shared := p.stores[u]
	if !shared || theirs.Error != "" {
		return false
	}
	hasPriority := p.Leader || p.NodeID < s.nodeID()
	return hasPriority && !s.lags(p.ShippingStatus)
}

// lags reports whether a peer lacked entries that it should have had when it answered.
func (s *session) lags(p rpc.ShippingStatus) bool {
	if p.Leadership != s.log.leadership() {
		return p.Leadership < s.log.leadership() && s.role.answered.Sub(s.log.elected) > peerLag
	}
	return p.Last < s.log.last() && s.role.answered.Sub(s.log.seen(p.Last+1)) > peerLag
}
