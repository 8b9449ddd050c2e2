package node

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// A backup reports these steps around each pause. It waits after the first one, until its manager
// sends the operation Grant with the same Turn.
const (
	StepAwaitsTurn = "waiting until no other task in the swarm is paused"
	StepTurnEnded  = "another task may be paused now"
)

// turnsDir has a file for each backup that waits for its turn.
const turnsDir = "volume-turns"

func (w *worker) turnFile() string { return statePath(w.Host, turnsDir+"/"+digest(w.Turn)) }

// inTurn runs work while no other backup in the swarm does.
func (b *backup) inTurn(ctx context.Context, work func() error) error {
	const interval = 10 * time.Millisecond
	file := b.turnFile()
	if err := durable.MkdirAll(filepath.Dir(file)); err != nil {
		return err
	}
	b.removeOldTurns()
	if err := durable.WriteFile(file, nil, 0o600); err != nil {
		return err
	}
	defer durable.RemoveFile(file) //nolint:errcheck // see removeOldTurns
	b.step(StepAwaitsTurn)
	defer b.step(StepTurnEnded)
	if err := await.Until(ctx, interval, func() (bool, error) { return !pathExists(file), nil }); err != nil {
		return err
	}
	return work()
}

func (w *worker) grant() error { return durable.RemoveFile(w.turnFile()) }

// removeOldTurns removes the empty files of killed backups. No backup waits that long.
func (b *backup) removeOldTurns() {
	const maxWait = 48 * time.Hour
	for _, name := range b.stateFiles(turnsDir + "/*") {
		if info, err := os.Stat(statePath(b.Host, name)); err == nil && time.Since(info.ModTime()) > maxWait {
			_ = durable.RemoveFile(statePath(b.Host, name)) // the next backup tries again
		}
	}
}
