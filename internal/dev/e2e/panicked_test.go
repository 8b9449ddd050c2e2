package e2e

import (
	"bytes"
	"os"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// revivePanicked restarts any dockerd that panics, as systemd would, until stop is called. 20.10.24
// may panic when a host joins right after it left, once in a few hundred joins on a loaded machine.
func (f *fixture) revivePanicked() (stop func()) {
	done := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Second):
			}
			for _, n := range f.lab.Nodes() {
				if n.PID() == 0 && panicked(n) {
					f.Logf("dockerd of %s has panicked, and is started again: %v", n.Name, f.lab.Start(f.Context(), n.Name))
				}
			}
		}
	})
	return func() {
		close(done)
		watching.Wait()
	}
}

func panicked(n *lab.Node) bool {
	log, err := os.ReadFile(n.LogFile())
	return err == nil && bytes.Contains(log[max(0, len(log)-4096):], []byte("libnetwork.(*controller).clusterAgentInit"))
}
