package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/rolltest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// RollerEnv makes this test binary run a rolling backup of a lab. As a separate process it can be
// killed, and two can run at once.
const RollerEnv = "SWARMDR_E2E_ROLLER"

// Roller is that process.
type Roller struct {
	Lab       string
	Through   string // the manager whose dockerd it connects to
	Mode      snapshot.Mode
	Backup    []string // arguments of swarmdr
	TTL, Wait time.Duration
}

func rollerMain(text string) int {
	result, err := runRoller(text)
	_ = json.NewEncoder(os.Stdout).Encode(result)
	if err == nil {
		return 0
	}
	fmt.Fprintln(os.Stderr, err)
	if errors.Is(err, lease.ErrHeld) || errors.Is(err, backup.ErrUnsafe) || errors.Is(err, lease.ErrLost) {
		return 3
	}
	return 1
}

func runRoller(text string) (backup.RollResult, error) {
	var r Roller
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return backup.RollResult{}, err
	}
	l, err := lab.Load(r.Lab)
	if err != nil {
		return backup.RollResult{}, err
	}
	through, err := l.Node(r.Through)
	if err != nil {
		return backup.RollResult{}, err
	}
	client, err := engine.Connect(through.DockerHost(), engine.Options{})
	if err != nil {
		return backup.RollResult{}, err
	}
	st, err := client.Status(context.Background())
	if err != nil {
		return backup.RollResult{}, err
	}
	managers, err := client.Managers(context.Background())
	if err != nil {
		return backup.RollResult{}, err
	}
	agent, err := rolltest.New(l, managers, r.Backup...)
	if err != nil {
		return backup.RollResult{}, err
	}
	return backup.Roll(context.Background(), backup.RollOptions{
		Swarm: client, Agent: agent, Mode: r.Mode,
		Lease:    lease.Options{Owner: st.NodeID, Host: r.Through, Purpose: "a rolling backup", TTL: r.TTL, Wait: r.Wait},
		Progress: func(step string) { fmt.Fprintf(os.Stderr, "%s  %s\n", time.Now().Format("05.000"), step) },
	})
}
