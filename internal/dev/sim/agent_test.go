package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// agent runs a shipper.
type agent struct {
	*ship.Shipper
	cancel  func()
	running sync.WaitGroup
	seen    *state // its position at the oracle's last check; nil if it had none or took a snapshot since
}

func (h *host) startAgent() {
	ctx, cancel := context.WithCancel(context.Background())
	a, store, log := &agent{cancel: cancel}, link{h.store, h, ctx}, slog.New(slog.DiscardHandler)
	if *trace {
		log = slog.New(tracer{h})
	}
	a.Shipper = ship.New(ship.Options{
		Dir: h.dir(), StateDir: h.stateDir(), SpoolDir: filepath.Join(h.stateDir(), "spool"), SpoolMax: 1 << 20, Every: time.Second,
		Stores: []ship.Store{{Store: store}}, Recipients: h.recipients, Signer: h.signer, Log: log,
		Trusted: func(context.Context) ([]string, error) { return nil, nil },
		Key:     func(context.Context) (unlock.Key, error) { return h.unlockKey(), nil },
		Touch:   func(context.Context) error { h.swarm.touch.Store(true); return nil },
		Leader:  h.askLeader, Peers: h.askPeers, Watch: h.watch,
		Snapshot: func(ctx context.Context, barrier bool) (string, []string, error) {
			var mark func(context.Context) (snapshot.WriteBarrier, error)
			if barrier {
				mark = h.swarm.requestMark
			}
			m, err := h.backup(ctx, store, mark)
			if err != nil {
				return "", nil, err
			}
			a.seen, h.swarm.bases, h.swarm.since = nil, []*snapshot.Manifest{m}, min(m.Contents.Index, h.swarm.head.index)
			return m.TimelineID(), []string{store.URL()}, nil
		},
	})
	h.agent = a
	a.running.Go(func() { a.Run(ctx) })
	synctest.Wait()
}

// killAgent cuts the link to the store first, so that the shipper cannot make a final upload.
func (h *host) killAgent() {
	if a := h.agent; a != nil {
		h.agent = nil
		a.cancel()
		a.running.Wait()
		synctest.Wait()
	}
}

// requestMark waits for the next step of the swarm.
func (s *swarm) requestMark(ctx context.Context) (snapshot.WriteBarrier, error) {
	select {
	case barrier := <-s.marks:
		return <-barrier, nil
	case <-ctx.Done():
	case <-time.After(5 * time.Second):
	}
	return snapshot.WriteBarrier{}, errors.New("no leader")
}

func (h *host) askLeader(context.Context) (string, error) {
	if leader := h.swarm.member(h.leader); leader != nil && leader.leads() && leader.hasQuorum() && h.hasQuorum() {
		return leader.self.NodeID, nil
	}
	return "", errors.New("no leader")
}

func (h *host) askPeers(context.Context) (all []rpc.ShippingStatus) {
	h.delay()
	for _, p := range h.swarm.hosts {
		if p != h && h.tip.members[p.self.RaftID] != nil && p.agent != nil && !p.isolated && !h.isolated {
			all = append(all, p.agent.Status())
		}
	}
	return all
}

func (h *host) watch(ctx context.Context, _ string, changed chan<- struct{}) {
	for {
		select {
		case <-h.changed:
		case <-ctx.Done():
			return
		}
		select {
		case changed <- struct{}{}:
		case <-ctx.Done():
		}
	}
}

// delay differs for each host, so that no two agents act at the same time.
func (h *host) delay() {
	time.Sleep(10*time.Millisecond + time.Duration(h.number)*7*time.Microsecond)
}

// backup identifies the timeline as package backup does, which needs a real host.
func (h *host) backup(ctx context.Context, store snapshot.Store, mark func(context.Context) (snapshot.WriteBarrier, error)) (*snapshot.Manifest, error) {
	file, options, last := filepath.Join(h.stateDir(), "last-manifest.json"), delta.HistoryOptions{Now: time.Now()}, &snapshot.Manifest{}
	if data, err := os.ReadFile(file); err == nil && json.Unmarshal(data, last) == nil {
		options.Known = append(options.Known, last)
	}
	history, err := delta.ReadHistory(ctx, store, h.cluster, options)
	if err != nil {
		return nil, err
	}
	m, err := snapshot.Backup(ctx, snapshot.BackupOptions{
		Dir: h.dir(), ScratchDir: h.stateDir(), Mode: snapshot.Hot, Key: h.unlockKey(), Mark: mark, Identify: history.Identify,
		Store: store, Recipients: h.recipients, Signer: h.signer, Hostname: h.id,
	})
	if err != nil {
		return nil, err
	}
	h.say("%s stores %s: index %d, commit %d, term %d, timeline %+v", h.id, m.Name, m.Contents.Index, m.Contents.Commit, m.Contents.Term, m.Timeline)
	h.swarm.noteTimeline(m.TimelineID())
	data, err := json.Marshal(m)
	return m, errors.Join(err, os.WriteFile(file, data, 0o600))
}

// link is one agent's connection to the store. It is a fake, because a real store cannot fail in
// virtual time.
type link struct {
	snapshot.Store
	host  *host
	agent context.Context
}

var errUnreachable = errors.New("the store is unreachable")

func (l link) connect() error {
	l.host.delay()
	if l.host.offline || l.agent.Err() != nil {
		return errUnreachable
	}
	return nil
}

func (l link) Ready(context.Context) error { return l.connect() }

func (l link) Put(ctx context.Context, name string, fill func(io.Writer) error) error {
	if err := l.connect(); err != nil {
		return err
	}
	if err := l.Store.Put(ctx, name, fill); err != nil {
		return err
	}
	if d, err := delta.ParseName(name); err == nil {
		l.host.swarm.shippedTo.Store(cmp.Or(d.Timeline, snapshot.InitialTimeline), true)
	}
	if l.host.losesAnswer {
		return errUnreachable
	}
	return nil
}

func (l link) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := l.connect(); err != nil {
		return nil, err
	}
	return l.Store.Get(ctx, name)
}

func (l link) Delete(ctx context.Context, name string) error {
	if err := l.connect(); err != nil {
		return err
	}
	return l.Store.Delete(ctx, name)
}

func (l link) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	if err := l.connect(); err != nil {
		return func(yield func(snapshot.Object, error) bool) { yield(snapshot.Object{}, err) }
	}
	return l.Store.List(ctx, prefix)
}

// tracer prints the log of a shipper among the other events.
type tracer struct{ host *host }

func (t tracer) Enabled(context.Context, slog.Level) bool { return true }
func (t tracer) WithAttrs([]slog.Attr) slog.Handler       { return t }
func (t tracer) WithGroup(string) slog.Handler            { return t }

func (t tracer) Handle(_ context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if a.Key != "store" && a.Key != "bytes" {
			r.Message += " " + a.String()
		}
	}
	t.host.say("  %s: %s", t.host.id, r.Message)
	return nil
}
