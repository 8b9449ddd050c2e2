package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ rpc.Volumes = (*Agent)(nil)

const resumeInterval = 5 * time.Second

// TrustsWithVolumes implements rpc.Volumes. It accepts the managers that dockerd knows.
func (a *Agent) TrustsWithVolumes(nodeID string) bool {
	remotes, _ := recovery.ReadRemotes(a.dir) // a missing file means no known managers
	return slices.ContainsFunc(remotes, func(r recovery.Remote) bool { return r.NodeID == nodeID })
}

// ServeVolumes implements rpc.Volumes.
func (a *Agent) ServeVolumes(ctx context.Context, request []byte, onStep func(string)) ([]byte, error) {
	cmd := exec.CommandContext(ctx, a.program.path, "volume", "node", "--restricted")
	cmd.Env = a.program.env
	return node.Call(ctx, cmd, request, onStep)
}

// resumeTasks does the work of the guard of a pause, if that was killed too or has left with its unit.
func (a *Agent) resumeTasks(ctx context.Context) error {
	var failure errorLatch
	return await.Until(ctx, resumeInterval, func() (bool, error) {
		if err := a.cleanUpAfterPause(ctx); failure.isNew(err) && ctx.Err() == nil {
			a.log.Error("cannot clean up after the pause of a backup", "err", err)
		}
		return false, nil
	})
}

func (a *Agent) cleanUpAfterPause(ctx context.Context) error {
	n, err := node.New(a.host())
	if err == nil {
		err = n.Resume(ctx)
	}
	if err != nil || !n.HasAbandonedCopy() {
		return err
	}
	// The agent's sandbox cannot remove the files of other users.
	request, _ := json.Marshal(node.Request{Op: node.Clean}) // it has only a string
	result, err := a.ServeVolumes(ctx, request, func(string) {})
	if err == nil {
		_, err = node.ParseResult(result)
	}
	return err
}

// urgentPeriod is how long the agent looks every minute for the end of a problem with the data. An operator is most
// likely to be working on it then.
const urgentPeriod = time.Hour

func newStoreObserver(a *Agent) *observer {
	o := newObserver(a, storeInterval, topicStore)
	var known string
	var since time.Time
	o.isUrgent = func() bool {
		data := cmp.Or(o.last().Data, &health.DataBackups{})
		problems := ""
		if data.Waiting {
			problems = "waiting"
		}
		for _, f := range data.Findings {
			if f.Status != quorum.StatusOK {
				problems += f.Code + f.Subject
			}
		}
		if problems != known {
			known, since = problems, time.Now()
		}
		return problems != "" && time.Since(since) < urgentPeriod
	}
	return o
}

// backUpPending makes the first backup of what the policy covers, so that a new service or node need not wait for the
// schedule.
func (a *Agent) backUpPending(ctx context.Context) error {
	var last time.Time
	return await.Until(ctx, resumeInterval, func() (bool, error) {
		r := a.Newest()
		if r == nil || r.Data == nil || len(r.Data.Pending) == 0 || !r.Data.At.After(last) || !r.IsFirstAgent() ||
			slices.ContainsFunc(r.Schedules, func(s health.Schedule) bool { return s.Running && strings.HasPrefix(s.Command, "volume backup") }) {
			return false, nil
		}
		s, begin := config.Schedule{Name: "first backups", Run: append([]string{"volume", "backup"}, r.Data.Pending...)}, time.Now()
		result := a.program.run(ctx, maxKeptOutput, nil, s.Run...)
		last = time.Now()
		a.recordJob(s, begin, result)
		if result.exit != 0 { // the error may have left no note in the swarm, and must not repeat at once
			last = last.Add(time.Minute)
			return false, nil
		}
		s, begin = config.Schedule{Name: "first backups", Run: []string{"backup", "--mode", "hot"}}, time.Now()
		a.recordJob(s, begin, a.program.run(ctx, maxKeptOutput, nil, s.Run...)) // no snapshot may have the new services yet
		return false, nil
	})
}
