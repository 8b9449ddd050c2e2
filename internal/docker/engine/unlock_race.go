package engine

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// raceTimeout limits each step of avoidOverlayRace. They take about 10 ms together.
const raceTimeout = 5 * time.Second

// avoidOverlayRace keeps an unlock from leaving the local dockerd without overlay networks. Call it just
// before the unlock, and call the result afterwards.
//
// An unlock stops the locked node and starts a new one without waiting. If the new node registers with
// libnetwork before the old listener, clusterAgentInit, has exited, nothing opens the gossip port (moby
// 20.10 to 29). A restart repairs that, but needs another unlock, and on a busy host five in a row have
// failed. Between the two steps dockerd opens state.json, so a lease on that file holds it there until
// the listener is gone. If any of this fails, the unlock proceeds without it.
//
// The fault is rare if the data root is on a disk, and usual on tmpfs.
func (c *Client) avoidOverlayRace(ctx context.Context) (done func()) {
	file := c.leaseRemotes(ctx)
	if file == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, raceTimeout)
	released := make(chan struct{})
	go func() {
		defer close(released)
		defer file.Close() // this ends the lease
		_ = await.Until(ctx, 5*time.Millisecond, func() (bool, error) {
			profile, err := c.goroutines(ctx)
			return !bytes.Contains(profile, []byte(".clusterAgentInit")), err
		})
	}()
	return func() { cancel(); <-released }
}

// leaseRemotes returns nil unless dockerd is locked and runs on this host.
func (c *Client) leaseRemotes(ctx context.Context) *os.File {
	if !c.IsLocal() {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, raceTimeout)
	defer cancel()
	st, err := c.Status(asking)
	if err != nil || st.State != StateLocked || st.DataRoot == "" {
		return nil
	}
	path := filepath.Join(st.DataRoot, "swarm", "state.json")
	if _, err := os.Stat(path); err != nil { // a recovered directory lacks it, which dockerd takes for an empty list
		_ = durable.CreateSecret(path, []byte("[]"))
	}
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	err = await.Until(asking, 5*time.Millisecond, func() (bool, error) {
		_, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
		if errors.Is(err, unix.EAGAIN) {
			return false, nil // another process has the file open
		}
		return true, err
	})
	if err != nil {
		file.Close()
		return nil
	}
	return file
}

// goroutines returns dockerd's goroutine profile, which it serves even without its debug mode.
func (c *Client) goroutines(ctx context.Context) ([]byte, error) {
	resp, err := c.api.roundTrip(ctx, http.MethodGet, "/debug/pprof/goroutine?debug=1", nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}
