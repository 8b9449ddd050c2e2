package lease_test

import (
	"context"
	"errors"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// memory is a Store with the faults of a real swarm.
type memory struct {
	mu      sync.Mutex
	objects map[string]lease.Object
	commit  uint64
	// takes is how long each request lasts. It is carried out after half of that.
	takes time.Duration
	// fault is called before each request with its name. A dropped request is not executed. A request
	// with a lost answer is executed.
	fault func(request string) fault
}

type fault int

const (
	noFault fault = iota
	dropped
	answerLost
	late // executed after the caller has stopped waiting
)

// lateBy is how long a dockerd may continue with a request.
const lateBy = 20 * time.Second

var errFault = errors.New("rpc error: code = DeadlineExceeded")

func (m *memory) request(ctx context.Context, name string, do func() error) error {
	f := m.next(name)
	if err := pause(ctx, m.takes/2); err != nil {
		return err
	}
	if f == late && name != "read" {
		time.AfterFunc(lateBy, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			_ = do() // nobody waits for the result
		})
	}
	if f == dropped || f == late {
		return errFault
	}
	m.mu.Lock()
	err := do()
	m.mu.Unlock()
	if f == answerLost {
		return errFault
	}
	return errors.Join(err, pause(ctx, m.takes/2))
}

// fails sets the faults; nil for none.
func (m *memory) fails(f func(request string) fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fault = f
}

func (m *memory) next(request string) fault {
	m.mu.Lock()
	f := m.fault
	m.mu.Unlock()
	if f == nil {
		return noFault
	}
	return f(request)
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

func (m *memory) ReadLabels(ctx context.Context, name string) (o lease.Object, err error) {
	err = m.request(ctx, "read", func() error {
		found := false
		if o, found = m.objects[name]; !found {
			return lease.ErrNotExist
		}
		o.Labels = maps.Clone(o.Labels)
		return nil
	})
	return o, err
}

func (m *memory) CreateLabels(ctx context.Context, name string, labels map[string]string) error {
	return m.request(ctx, "create", func() error {
		if _, found := m.objects[name]; found {
			return lease.ErrConflict
		}
		m.put(lease.Object{ID: "id-" + strconv.FormatUint(m.commit, 10), Name: name}, labels)
		return nil
	})
}

func (m *memory) UpdateLabels(ctx context.Context, o lease.Object) error {
	return m.request(ctx, "update", func() error {
		now, found := m.objects[o.Name]
		if !found || now.ID != o.ID {
			return lease.ErrNotExist
		}
		if now.Version != o.Version {
			return lease.ErrConflict
		}
		m.put(now, o.Labels)
		return nil
	})
}

// put sets the version like dockerd: to the commit index before the write.
func (m *memory) put(o lease.Object, labels map[string]string) {
	if m.objects == nil {
		m.objects = map[string]lease.Object{}
	}
	o.Version, o.Labels = m.commit, maps.Clone(labels)
	m.commit++
	m.objects[o.Name] = o
}

func (m *memory) remove(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
}

// holder returns the holder that the swarm has stored.
func (m *memory) holder() lease.Holder {
	quiet := &memory{objects: m.objects}
	m.mu.Lock()
	defer m.mu.Unlock()
	h, err := lease.Current(context.Background(), quiet)
	if err != nil {
		panic(err)
	}
	return h
}

func (m *memory) version() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.objects[lease.Name].Version
}
