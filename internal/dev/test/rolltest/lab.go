// Package rolltest lets tests back up the managers of a lab one after another
// without agents.
package rolltest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Lab implements backup.Agent like a real agent: it runs `swarmdr backup` on the manager's host. That
// process waits for an earlier backup on the host, and continues if the caller exits.
type Lab struct {
	nodes map[string]*lab.Node // by node id
	args  []string
}

var _ backup.Agent = (*Lab)(nil)

// New returns a Lab for the listed managers. args are additional arguments for
// each backup, such as its store.
func New(l *lab.Lab, managers []engine.Node, args ...string) (*Lab, error) {
	a := &Lab{nodes: map[string]*lab.Node{}, args: args}
	for _, m := range managers {
		n, err := l.Node(m.Hostname)
		if err != nil {
			return nil, err
		}
		a.nodes[m.NodeID] = n
	}
	return a, nil
}

// Backup implements backup.Agent.
func (a *Lab) Backup(ctx context.Context, nodeID string, r rpc.BackupRequest, _ func(rpc.Step)) (rpc.BackupResult, error) {
	args := append([]string{"backup", "-o", "json", "--mode", r.Mode, "--lease", r.LeaseOwner + ":" + r.LeaseNonce, "--lock-wait", "5m"}, a.args...)
	cmd := a.nodes[nodeID].Command(context.WithoutCancel(ctx), "swarmdr", args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Start(); err != nil {
		return rpc.BackupResult{}, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-ctx.Done():
		return rpc.BackupResult{}, ctx.Err()
	case err := <-ended:
		return result(err, &out, errs.String())
	}
}

func result(err error, out *bytes.Buffer, stderr string) (rpc.BackupResult, error) {
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return rpc.BackupResult{Exit: exit.ExitCode(), Error: strings.TrimSpace(stderr)}, nil
	}
	var m snapshot.Manifest
	err = errors.Join(err, json.Unmarshal(out.Bytes(), &m))
	return rpc.BackupResult{Snapshot: string(m.Name), Down: time.Duration(m.DownMS) * time.Millisecond}, err
}

// Local implements backup.Agent with the log on disk.
func (a *Lab) Local(_ context.Context, nodeID string) (health.Local, error) {
	log, err := raftlog.Open(os.DirFS(a.nodes[nodeID].SwarmDir()), nil)
	if err != nil {
		return health.Local{}, err
	}
	return health.Local{NodeID: nodeID, Commit: log.HardState().Commit}, nil
}
