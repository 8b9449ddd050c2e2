package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

const (
	// The next transfer of a node begins when the previous one ends, or after headStart. Short transfers
	// so run one by one, which saves requests for restic's locks, and a slow one blocks no other.
	headStart = 2 * time.Second
	// maxTransfers limits the concurrent transfers of a node for each method.
	maxTransfers = 8
	// Finished jobs wait for others, so that one check covers them all, because its cost depends on the size of the
	// repository. They wait until none has finished for batchDelay, which doubles with each check, or for maxBatchWait.
	batchDelay   = 30 * time.Second
	maxBatchWait = 15 * time.Minute
)

// backUpNode carries out the jobs of a node. If a repository is damaged, it repeats them into a new one,
// and returns the damage.
func (r *backupRun) backUpNode(ctx context.Context, n workload.Node, jobs []*job) error {
	damage := r.runJobs(ctx, n, jobs, false)
	var again []*job
	for _, j := range jobs {
		if damage != nil || !errors.Is(j.err, node.ErrPauseTooLong) {
			continue
		}
		if j.pause == pauseForDatabase {
			volume.StepsOf(r.Progress, j.Service, j.Hostname)(j.err.Error())
			j.err = j.avoidPause()
		} else if j.pause != pauseByLabel { // it has only shared the copy of another service
			j.err = nil
		}
		if j.err == nil {
			again = append(again, j)
		}
	}
	if len(again) > 0 {
		damage = r.runJobs(ctx, n, again, false)
	}
	if damage == nil {
		return nil
	}
	isHopeless := func(j *job) bool { return len(j.found) == 0 && j.imageID == "" }
	r.Progress(fmt.Sprintf("%s: beginning a new repository after this error: %v", n.Name(), damage))
	return fmt.Errorf("check the backups of %s: %w", n.Name(), errors.Join(damage, r.runJobs(ctx, n, slices.DeleteFunc(slices.Clone(jobs), isHopeless), true)))
}

// runJobs stops at the first damage, and returns it. Other errors are in the jobs.
func (r *backupRun) runJobs(ctx context.Context, n workload.Node, jobs []*job, wasDamaged bool) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	transfers, needs := planTransfers(jobs)
	requestComparableSizes(needs)
	r.startTransfers(ctx, &wg, n, transfers)
	copied := make(chan *job, len(jobs))
	for _, j := range jobs {
		j.Backup, j.Stores = nil, nil
		wg.Go(func() { j.err = r.awaitTransfers(ctx, j, needs[j]); copied <- j })
	}
	delay := batchDelay
	for left := len(jobs); left > 0; delay *= 2 {
		batch := nextBatch(copied, left, delay)
		left -= len(batch)
		verified, err := r.verify(ctx, n, batch)
		if errors.Is(err, restic.ErrDamaged) {
			cancel()
			wg.Wait()
			for _, j := range slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.Backup != nil }) {
				j.err = err
			}
			return err
		}
		for _, j := range batch {
			if j.err = cmp.Or(j.err, err); j.err == nil {
				j.err = r.record(ctx, j, needs[j], verified, wasDamaged)
			}
		}
	}
	return nil
}

func nextBatch(copied <-chan *job, left int, delay time.Duration) []*job {
	batch := []*job{<-copied}
	deadline := time.After(maxBatchWait)
	for len(batch) < left {
		select {
		case j := <-copied:
			batch = append(batch, j)
		case <-time.After(delay):
			return batch
		case <-deadline:
			return batch
		}
	}
	return batch
}

func (r *backupRun) startTransfers(ctx context.Context, wg *sync.WaitGroup, n workload.Node, all []*transfer) {
	var turn sync.Mutex
	for _, method := range []workload.Method{workload.Dump, volumes.BaseBackup, workload.Pause, workload.Live, workload.Save} {
		slots := make(chan struct{}, maxTransfers)
		wg.Go(func() {
			for _, t := range all {
				if t.request.Method != method {
					continue
				}
				slots <- struct{}{}
				turn.Lock()
				wg.Go(func() { r.transfer(ctx, n, t); close(t.done); <-slots })
				select {
				case <-t.done:
				case <-time.After(headStart):
				}
				turn.Unlock()
			}
		})
	}
}

func (r *backupRun) transfer(ctx context.Context, n workload.Node, t *transfer) {
	t.request.Cluster, t.request.Hostname, t.request.Recipients = r.Self.ClusterID, n.Name(), r.recipients
	t.started = time.Now().UTC()
	call := r.Call
	if t.request.Method == workload.Pause || t.request.Method == volumes.BaseBackup {
		call = r.callInTurns
	}
	if t.err = context.Cause(ctx); t.err == nil {
		t.result, t.err = call(ctx, n, t.request, volume.StepsOf(r.Progress, t.service, n.Name()))
	}
	t.finished = time.Now().UTC()
	if t.err == nil {
		t.err = checkResult(t.request, t.result)
	}
}

// checkResult rejects a result with data that was not requested, so that a node cannot make its manager sign such
// data.
func checkResult(request node.Request, result node.Result) error {
	ok := len(result.Copies) > 0
	for _, c := range result.Copies {
		ok = ok && volumes.IsRepositoryOf(c.Repository, request.Cluster, request.Hostname) && (c.Dump != "") == (request.Method == workload.Dump || request.Method == workload.Save)
		for _, p := range c.Parts {
			ok = ok && slices.ContainsFunc(request.Mounts, func(m node.Mount) bool { return m.Data == p.Data }) && (p.Snapshot == "") == (c.Dump != "")
		}
	}
	if !ok {
		return errors.New("the node reported a backup that was not requested")
	}
	return nil
}

// awaitTransfers waits for the transfers of a job, and returns their errors. It also fails if a restore has begun
// to replace the data, which must not become the newest backup.
func (r *backupRun) awaitTransfers(ctx context.Context, j *job, transfers []*transfer) (failed error) {
	for _, t := range transfers {
		<-t.done
		failed = errors.Join(failed, j.explainFailure(t))
	}
	if failed != nil || j.service.IsIncluded() {
		return failed
	}
	hold, _, err := r.Manager.Hold(ctx, j.service.ID)
	if err == nil && hold.IsRestoring(j.item.NodeID) {
		return errAwaited
	}
	return err
}

// verify has a node check its repositories. It runs even if all jobs have failed, because damage may be the cause.
// It may return restic.ErrDamaged.
func (r *backupRun) verify(ctx context.Context, n workload.Node, jobs []*job) (node.Result, error) {
	request := node.Request{Op: node.Verify, Cluster: r.Self.ClusterID, Hostname: n.Name(), ReadData: r.ReadData, Commands: map[string]volumes.Commands{}}
	for _, j := range jobs {
		if d := j.dump; d != nil {
			request.Commands[j.Service] = volumes.Commands{Dump: strings.TrimSpace(d.Settings[workload.DumpLabel]), Restore: strings.TrimSpace(d.Settings[workload.RestoreLabel])}
		}
	}
	result, err := r.Call(ctx, n, request, func(text string) { r.Progress(n.Name() + ": " + text) })
	if len(result.Damage) > 0 {
		err = damageError(strings.Join(result.Damage, "; "))
		if result.IndexDamaged {
			err = restic.IndexError{Err: err}
		}
	}
	return result, err
}

type damageError string

func (e damageError) Error() string { return string(e) }
func (damageError) Unwrap() error   { return restic.ErrDamaged }
