package recover

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrCatchingUp is in the tree of the error of Daemon.Witness if dockerd's copy of the swarm changes
// but does not contain the write yet. dockerd is slow, not stuck.
var ErrCatchingUp = errors.New("the manager is still catching up")

// minSendRate is the rate in bytes a second below which a leader stops sending its
// raft snapshot: 4 MB in 2 s (swarmkit peer.go, GRPCMaxMsgSize; raft.go, SendTimeout).
// The receiver shows nothing until it has the whole snapshot.
const minSendRate = 2 << 20

// witnessTimeout bounds one attempt to see a new write. After each attempt dockerd is checked: its
// host may have rebooted, and then it needs its unlock key.
const witnessTimeout = 30 * time.Second

// catchUp waits until dockerd's own log contains a new write. awaitVoter waits until dockerd is a
// reachable voter, and returns the dockerd that accepts writes. ErrStuck means that writes were
// accepted and nothing shows that dockerd makes progress.
func (j *joiner) catchUp(ctx context.Context, name string, d Daemon, awaitVoter func() (Survivor, error)) error {
	var witnessErr error
	stall := stallDetector{timeout: j.stallTimeout()}
	err := poll(ctx, j.o.Wait, name+" has caught up", func() (bool, error) {
		writer, err := awaitVoter()
		if err != nil {
			return false, err
		}
		counted := &countedWriter{Survivor: writer}
		began := time.Now()
		witnessErr = awaitWriteWithin(ctx, witnessTimeout, name, d, counted)
		if witnessErr != nil && stall.observe(counted.taken > 0, witnessErr, j.logEnd(ctx, name), time.Since(began)) {
			return false, fmt.Errorf("%s: %w: its log has received no write in the last %s", name, ErrStuck, stall.elapsed.Round(time.Second))
		}
		return witnessErr == nil, nil
	})
	if err == nil || errors.Is(err, ErrStuck) {
		return err
	}
	return errors.Join(err, witnessErr)
}

type countedWriter struct {
	Survivor
	taken int
}

func (w *countedWriter) WriteProof(ctx context.Context) (string, error) {
	id, err := w.Survivor.WriteProof(ctx)
	if err == nil {
		w.taken++
	}
	return id, err
}

// stallDetector measures how long a dockerd has shown no progress, and remembers where its log ended.
type stallDetector struct {
	elapsed, timeout time.Duration
	end              logEnd
}

// observe evaluates one more attempt and reports whether dockerd is stuck. An attempt is inconclusive
// if no write was accepted, or if it could not be observed.
func (s *stallDetector) observe(taken bool, witnessErr error, end logEnd, took time.Duration) bool {
	stalled := taken && errors.Is(witnessErr, ErrTimeout) && !errors.Is(witnessErr, ErrCatchingUp) && end == s.end
	s.end = end
	if !stalled {
		s.elapsed = 0
		return false
	}
	s.elapsed += took
	return s.elapsed >= s.timeout
}

// logEnd is where the log of a manager ends on its disk, zero if its host does not report
// it.
type logEnd struct{ term, index, commit uint64 }

func (j *joiner) logEnd(ctx context.Context, name string) logEnd {
	for _, d := range j.o.Gather.Managers {
		if d.Name != name || d.Position == nil {
			continue
		}
		if p, err := d.Position(ctx); err == nil {
			return logEnd{p.Term, p.Index, p.Commit}
		}
	}
	return logEnd{}
}

// stallTimeout returns how long a dockerd may show no progress: the time to send it the whole log. The
// leader's log is about as large as the one on this host.
func (j *joiner) stallTimeout() time.Duration {
	bytes := max(logBytes(j.plan().Evidence.Dir), logBytes(j.asideDir()))
	return max(stuckTimeout, witnessTimeout+time.Duration(bytes/minSendRate)*time.Second)
}

// awaitWriteWithin removes its test writes afterwards, if the swarm still accepts writes.
func awaitWriteWithin(ctx context.Context, timeout time.Duration, name string, d Daemon, writer Survivor) error {
	bounded, cancel := context.WithTimeoutCause(ctx, timeout, ErrTimeout)
	defer cancel()
	err := d.Witness(bounded, writer.WriteProof)
	if cause := context.Cause(bounded); err != nil && cause != nil && !errors.Is(err, cause) {
		err = fmt.Errorf("%w: %w", cause, err)
	}
	if err != nil {
		err = fmt.Errorf("wait until %s has replicated a new write: %w", name, err)
	}
	return errors.Join(err, writer.RemoveProofs(ctx))
}
