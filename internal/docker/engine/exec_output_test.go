package engine

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stallingWriter stalls before its first write.
type stallingWriter struct {
	stall time.Duration
	err   error
	n     int
}

func (w *stallingWriter) Write(p []byte) (int, error) {
	if w.n == 0 {
		time.Sleep(w.stall)
	}
	w.n += len(p)
	return len(p), w.err
}

// TestExecOutput simulates dockerd in virtual time, to choose the time of the exit and the size of its
// buffers. TestDumpsThroughStallingStore uses real ones.
func TestExecOutput(t *testing.T) {
	const chunk = 32 << 10
	for name, c := range map[string]struct {
		// The command exits when its last buffered bytes fit into the buffers.
		size, buffered int
		// keptOpen is how long a background process keeps the output open.
		keptOpen     time.Duration
		wantComplete bool
	}{
		"small":                 {size: chunk, buffered: 2 << 20, wantComplete: true},
		"exit during the stall": {size: 3 << 20, buffered: 2 << 20, wantComplete: true},
		"exit after the stall":  {size: 2 * maxBacklog, buffered: 2 << 20, wantComplete: true},
		"larger buffers":        {size: 2 * maxBacklog, buffered: 2 * maxBacklog},
		"background process":    {size: chunk, buffered: 2 << 20, keptOpen: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var exited atomic.Pointer[time.Time]
				o, out, peak := newExecOutput(), &stallingWriter{stall: time.Minute}, 0
				read := func(to io.Writer) error {
					for left := c.size; left > 0; left -= chunk {
						if left <= c.buffered {
							exited.CompareAndSwap(nil, new(time.Now()))
						}
						if at := exited.Load(); at != nil && time.Since(*at) >= 2*time.Second {
							return nil
						}
						if _, err := to.Write(make([]byte, chunk)); err != nil {
							return err
						}
						if exited.Load() == nil {
							o.update(func() { peak = max(peak, o.backlog.Len()) })
						}
					}
					time.Sleep(c.keptOpen)
					return nil
				}
				complete, err := o.copy(t.Context(), out, read, func() {}, func(context.Context) bool { return exited.Load() == nil })
				if err != nil || complete != c.wantComplete || complete && out.n != c.size {
					t.Errorf("complete is %v with %d of %d bytes and error %v, want %v", complete, out.n, c.size, err, c.wantComplete)
				}
				if peak > runningBacklog+chunk {
					t.Errorf("a running command has filled the buffer with %d bytes", peak)
				}
			})
		})
	}
}

func TestExecOutputStopsWithItsConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, aborted := &stallingWriter{stall: time.Second, err: errors.New("the store is full")}, make(chan struct{})
		read := func(to io.Writer) error {
			_, _ = to.Write([]byte("rows"))
			<-aborted
			return io.ErrClosedPipe
		}
		_, err := newExecOutput().copy(t.Context(), out, read, func() { close(aborted) }, func(context.Context) bool { return true })
		if !errors.Is(err, out.err) {
			t.Errorf("got %v, want the error of the consumer", err)
		}
	})
}
