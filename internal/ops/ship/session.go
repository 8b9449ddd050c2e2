package ship

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// idleInterval is how often the log is read even if no change was reported: swapping the directory
	// causes no event.
	idleInterval = 2 * time.Second
	// dirInterval is the time between two calls of Options.CheckDir.
	dirInterval = 30 * time.Second
	// flushTimeout is how long the last upload may delay shutdown.
	flushTimeout = 3 * time.Second
)

// session ships one log, until it is replaced or cannot be read.
type session struct {
	*Shipper
	ctx     context.Context
	tasks   sync.WaitGroup
	results chan func()
	wake    time.Time // time of the next step
	ending  bool
	dirErr  error // ends the session

	log       *tail
	timeline  string // the ID that the last snapshot or a peer gave the log, if any
	keys      keys
	uploaders []*uploader
	role      role
	snapshots snapshots
}

func (sh *Shipper) runSession(stop context.Context) error {
	if err := sh.CheckDir(stop, sh.Dir); err != nil {
		return err
	}
	log, err := openTail(sh.Dir)
	if err != nil {
		return err
	}
	defer log.Close()
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	s := &session{Shipper: sh, ctx: ctx, results: make(chan func()), log: log}
	defer s.tasks.Wait()
	defer cancel()
	if err := s.open(stop); err != nil {
		return err
	}
	changed := make(chan struct{})
	s.tasks.Go(func() { s.Watch(ctx, log.Dir(), changed) })
	s.tasks.Go(s.monitorDir)
	if err := s.loop(stop, changed); err != nil {
		return err
	}
	return s.flush()
}

func (s *session) monitorDir() {
	for await.Sleep(s.ctx, dirInterval) == nil {
		if err := s.CheckDir(s.ctx, s.Dir); err != nil {
			s.inLoop(func() { s.dirErr = err })
		}
	}
}

func (s *session) open(ctx context.Context) error {
	if err := s.openKeys(ctx); err != nil {
		return err
	}
	for i, store := range s.Stores {
		spool, err := openSpool(ctx, s.SpoolDir, store, s.SpoolMax/int64(len(s.Stores)))
		if err != nil {
			return err
		}
		s.uploaders = append(s.uploaders, &uploader{
			store: store, spool: spool, gap: s.status.Load().times[i].waiting, audit: audit{next: time.Now().Add(auditInterval)},
		})
	}
	return s.openSnapshots(ctx)
}

func (s *session) loop(stop context.Context, changed <-chan struct{}) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		if err := s.step(); err != nil {
			return err
		}
		if s.ending && !slices.ContainsFunc(s.uploaders, (*uploader).busy) {
			return nil
		}
		timer.Reset(time.Until(s.wake))
		select {
		case <-stop.Done():
			return nil
		case apply := <-s.results:
			apply()
		case <-changed:
		case <-timer.C:
		}
	}
}

// flush makes one more upload to each store that lacks entries.
func (s *session) flush() error {
	s.ending = true
	for _, u := range s.uploaders {
		u.next = time.Time{}
	}
	ctx, cancel := context.WithTimeout(s.ctx, flushTimeout)
	defer cancel()
	return s.loop(ctx, nil)
}

// step reads new entries, and starts all work that is due.
func (s *session) step() error {
	if s.dirErr != nil {
		return s.dirErr
	}
	s.wake = time.Now().Add(idleInterval)
	if err := s.log.update(); err != nil {
		return err
	}
	s.refreshKeys()
	s.confirmLeadership()
	s.pollPeers()
	for _, u := range s.uploaders {
		s.advance(u)
		s.startAudit(u)
	}
	s.releaseSegments()
	s.startSnapshot()
	s.publish()
	return nil
}

// due reports whether at has passed. If not, it schedules a step for that time.
func (s *session) due(at time.Time) bool {
	if !time.Now().Before(at) {
		return true
	}
	if at.Before(s.wake) {
		s.wake = at
	}
	return false
}

// start runs work in a goroutine, for at most timeout. work must not touch the state of the session.
// The function that it returns may do so, and is followed by a step.
func (s *session) start(timeout time.Duration, work func(context.Context) (apply func())) {
	s.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, timeout)
		defer cancel()
		s.inLoop(work(ctx))
	})
}

// inLoop runs f in the goroutine of the session and waits for it, unless the
// session has ended.
func (s *session) inLoop(f func()) {
	done := make(chan struct{})
	select {
	case s.results <- func() { f(); close(done) }:
		<-done
	case <-s.ctx.Done():
	}
}
