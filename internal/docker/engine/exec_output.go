package engine

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// dockerd marks a command as exited, waits 2 seconds for its output to be read, and then discards the
// rest. The stream ends normally, and the exit code stays 0 (moby daemon/monitor.go, 20.10 to 29).
// So the output is complete if its end arrives within 2 seconds of a time at which the command was
// still running. That needs nothing from the container, not even a shell.
const (
	drainTimeout = 2*time.Second - 100*time.Millisecond
	pollInterval = 100 * time.Millisecond
	// A command that has not been seen running for exitSuspected may have exited.
	exitSuspected = 3 * pollInterval

	// A slow consumer holds up a running command at runningBacklog bytes. The rest of maxBacklog is
	// reserved for what the pipes, dockerd and the socket hold when the command exits.
	runningBacklog = 1 << 20
	maxBacklog     = 64 << 20
)

// execOutput is a buffer between a command and a consumer that may stall for any time.
type execOutput struct {
	mutex   sync.Mutex
	changed *sync.Cond
	backlog bytes.Buffer
	// running is the latest time at which the command is known not to have exited.
	running time.Time
	closed  bool
}

// newExecOutput must be called before the command starts.
func newExecOutput() *execOutput {
	o := &execOutput{running: time.Now()}
	o.changed = sync.NewCond(&o.mutex)
	return o
}

// copy passes to out what read writes, and reports whether that was the whole output. If out fails, it
// calls abort, which must make read return.
func (o *execOutput) copy(ctx context.Context, out io.Writer, read func(io.Writer) error, abort func(), isRunning func(context.Context) bool) (complete bool, err error) {
	var wg sync.WaitGroup
	reading, stop := context.WithCancel(ctx)
	every := func(work func()) {
		wg.Go(func() {
			for await.Sleep(reading, pollInterval) == nil {
				work()
			}
		})
	}
	every(o.changed.Broadcast) // an inspection blocks while a newer dockerd waits for the output
	every(func() {
		asked := time.Now()
		if isRunning(reading) {
			o.update(func() { o.running = asked })
		}
	})
	var readErr error
	wg.Go(func() {
		defer stop()
		readErr = read(o)
		o.update(func() { complete, o.closed = time.Since(o.running) < drainTimeout, true })
	})
	if _, err = io.Copy(out, o); err != nil {
		o.update(func() { o.closed = true })
		abort()
	}
	wg.Wait()
	return complete, cmp.Or(err, readErr)
}

func (o *execOutput) update(change func()) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	change()
	o.changed.Broadcast()
}

func (o *execOutput) isFull() bool {
	return o.backlog.Len() >= maxBacklog || (o.backlog.Len() >= runningBacklog && time.Since(o.running) < exitSuspected)
}

func (o *execOutput) Write(p []byte) (n int, err error) {
	o.update(func() {
		for o.isFull() && !o.closed {
			o.changed.Wait()
		}
		err = io.ErrClosedPipe
		if !o.closed {
			n, err = o.backlog.Write(p)
		}
	})
	return n, err
}

func (o *execOutput) Read(p []byte) (n int, err error) {
	o.update(func() {
		for o.backlog.Len() == 0 && !o.closed {
			o.changed.Wait()
		}
		n, err = o.backlog.Read(p)
	})
	return n, err
}
