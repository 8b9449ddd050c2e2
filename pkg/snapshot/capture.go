package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

const (
	// maxHotAttempts limits the number of hot copies that fail verification. A retry helps after a
	// partial write, but not with real damage.
	maxHotAttempts = 8
	// changeTimeout is how long a hot copy is retried because the directory or its key changed. A busy
	// swarm on a busy machine can invalidate many copies in a row.
	changeTimeout = 2 * time.Minute
)

// StepStop is the step that is passed to BackupOptions.Progress before dockerd is stopped.
const StepStop = "stop dockerd"

type capture struct {
	*BackupOptions
	m       *Manifest
	begin   time.Time
	scratch *os.File // holds the files that Stage copies
	mark    WriteBarrier
	faulty  int // hot copies that failed verification
}

func (c *capture) cold(ctx context.Context) error {
	c.Progress(StepStop)
	begin := time.Now()
	staged, err := c.copyStopped(ctx)
	if err != nil {
		return err
	}
	c.m.DownMS = time.Since(begin).Milliseconds()
	c.Progress("dockerd is running again after " + units.Seconds(time.Since(begin)))
	return errors.Join(c.publish(ctx, staged), staged.Close())
}

// copyStopped copies the directory while dockerd is stopped. It always restarts dockerd, even if ctx
// is done.
func (c *capture) copyStopped(ctx context.Context) (staged *Staged, err error) {
	defer func() {
		if up := c.Engine.Start(context.WithoutCancel(ctx)); up != nil {
			err = errors.Join(err, fmt.Errorf("%w: %w", ErrEngineDown, up))
		}
		if err != nil && staged != nil {
			err = errors.Join(err, staged.Close())
		}
	}()
	if err := c.Engine.Stop(ctx); err != nil {
		return nil, fmt.Errorf("stop dockerd: %w", err)
	}
	c.Progress("copy " + c.Dir)
	staged, err = Stage(ctx, c.Dir, Cold, c.scratch)
	c.Progress("start dockerd")
	return staged, err
}

func (c *capture) hot(ctx context.Context) (err error) {
	if c.Mark != nil {
		if c.mark, err = c.Mark(ctx); err != nil {
			return err
		}
	}
	c.m.Unmarked = c.mark == (WriteBarrier{})
	for try, first := 1, time.Now(); ; try++ {
		c.Progress(fmt.Sprintf("copy %s while it is in use", c.Dir))
		staged, err := Stage(ctx, c.Dir, Hot, c.scratch)
		if err == nil {
			err = errors.Join(c.publish(ctx, staged), staged.Close())
		}
		if err == nil || !c.shouldRetry(err, time.Since(first)) {
			return err
		}
		c.Progress(fmt.Sprintf("try again: %v", err))
		if err := errors.Join(rewind(c.scratch), await.Sleep(ctx, time.Duration(min(try, maxHotAttempts))*50*time.Millisecond)); err != nil {
			return err
		}
		if err := c.awaitKey(ctx); err != nil {
			return err
		}
	}
}

// shouldRetry retries transient errors until a timeout, and errors that may indicate a real fault a
// limited number of times. dockerd writes a new certificate shortly after its key, so a copy can
// contain a mismatched pair.
func (c *capture) shouldRetry(err error, elapsed time.Duration) bool {
	switch {
	case errors.Is(err, ErrBehind):
		return elapsed < catchUpTimeout
	case errors.Is(err, ErrChanged) || c.keyChanged(err):
		return elapsed < changeTimeout
	case isDamage(err) || errors.Is(err, ErrMismatch):
		c.faulty++
		return c.faulty < maxHotAttempts
	}
	return false
}

func isDamage(err error) bool {
	return errors.As(err, new(*raftlog.DamageError))
}

func rewind(f *os.File) error {
	_, err := f.Seek(0, io.SeekStart)
	return errors.Join(f.Truncate(0), err)
}

// publish encrypts and uploads the copy while it is being verified. If verification fails, the store
// discards the upload.
func (c *capture) publish(ctx context.Context, staged *Staged) error {
	archive, err := staged.Archive(c.scratch)
	if err != nil {
		return err
	}
	if c.m.Name, err = nameFromCertificate(archive, c.m.Created); err != nil {
		return fmt.Errorf("verify the copy: %w", err)
	}
	c.Progress("decrypt and replay the copy, then encrypt and store " + string(c.m.Name))
	var verifyErr error
	err = (&upload{c.Store, c.m, c.Recipients, c.Signer, c.Progress, c.begin}).put(ctx, func(w io.Writer) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var verifying sync.WaitGroup
		verifying.Go(func() {
			if verifyErr = c.verify(ctx, archive); verifyErr != nil {
				cancel()
			}
		})
		c.m.Files, err = staged.WriteTar(ctx, w, c.scratch)
		verifying.Wait()
		return errors.Join(verifyErr, err)
	})
	return cmp.Or(verifyErr, err)
}

// verify replays the copy and fills in the manifest. If the key was rotated just
// before the copy, it reads the new key.
func (c *capture) verify(ctx context.Context, archive *Archive) error {
	p, err := VerifyDir(archive, c.Key)
	if c.keyChanged(err) {
		if err := c.readKey(ctx); err != nil {
			return err
		}
		p, err = VerifyDir(archive, c.Key)
	}
	if err == nil && NewName(p.Contents.ClusterID, p.Contents.NodeID, c.m.Created) != c.m.Name {
		err = ErrMismatch
	}
	if err == nil {
		err = c.mark.checkIn(p.Log)
	}
	if err != nil {
		return fmt.Errorf("verify the copy: %w", err)
	}
	c.m.Contents = p.Contents
	return c.Identify(ctx, p, c.m)
}
