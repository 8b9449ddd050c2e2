package dockerd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// ErrContainerStopped means that a container outside the swarm has not survived a restart of dockerd.
var ErrContainerStopped = errors.New("a container outside the swarm is still stopped")

const (
	// listTimeout is short, because the dockerd that a recovery stops may hang.
	listTimeout = 10 * time.Second
	// startPatience is how long a start is retried. A node needs some seconds to get its overlay networks.
	startPatience = 20 * time.Second
)

// Containers brings the containers outside the swarm through a restart of dockerd. Docker tries only once to
// start a container on an overlay network, which fails while the node is locked, has no leader or is in no swarm.
// A host that leaves its swarm also disconnects them from the attachable networks.
// They are noted on disk, so that another process can start them after a kill.
type Containers struct {
	Client   *engine.Client
	StateDir string
	// Host names another host. It is empty for this one.
	Host   string
	Notice Notice
}

// Containers returns the containers of this host.
func (o *Outage) Containers() Containers {
	return Containers{Client: o.Client, StateDir: o.StateDir, Notice: o.Notice}
}

// FailedContainer is a container that did not start, or was not connected.
type FailedContainer struct {
	Name string
	// Lost is the network that it lacks, or nil if its start failed.
	Lost *engine.Attachment
	Err  error
}

// Note adds the containers that run now to the note.
func (c Containers) Note(ctx context.Context) error { return c.add(c.running(ctx)) }

func (c Containers) running(ctx context.Context) []engine.Standalone {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	mayLeave := c.Host != "" // this host changes its swarm only while dockerd is stopped
	all, err := c.Client.Standalones(ctx, mayLeave)
	if err != nil && !errors.Is(err, engine.ErrUnavailable) {
		c.Notice.printf("warning: check `docker ps --all` afterwards, because the containers of %s cannot be listed: %v", c.Client.Host(), err)
	}
	return all
}

func (c Containers) add(running []engine.Standalone) error {
	if len(running) == 0 {
		return nil
	}
	notes, err := c.read()
	if err != nil {
		return err
	}
	for _, old := range notes[c.Host] {
		i := slices.IndexFunc(running, func(s engine.Standalone) bool { return s.ID == old.ID })
		if i < 0 {
			running = append(running, old)
			continue
		}
		for _, a := range old.Networks { // an earlier attempt may have disconnected the container
			if !slices.ContainsFunc(running[i].Networks, func(now engine.Attachment) bool { return now.Network == a.Network }) {
				running[i].Networks = append(running[i].Networks, a)
			}
		}
	}
	return c.save(running)
}

// Start connects the noted containers to the networks that they have lost, and starts those that Docker has not
// restarted. Those that fail stay in the note.
func (c Containers) Start(ctx context.Context) (failed []FailedContainer, err error) {
	notes, err := c.read()
	noted := notes[c.Host]
	if len(noted) == 0 {
		return nil, err
	}
	notices := make([][]string, len(noted))
	failures := make([][]FailedContainer, len(noted))
	var wg sync.WaitGroup
	for i, s := range noted { // one may need the network namespace of another
		wg.Go(func() { notices[i], failures[i] = c.startOne(ctx, s) })
	}
	wg.Wait()
	var left []engine.Standalone
	for i, s := range noted {
		for _, text := range notices[i] {
			c.Notice.printf("%s", text)
		}
		if len(failures[i]) > 0 {
			left = append(left, s)
		}
	}
	return slices.Concat(failures...), errors.Join(c.save(left), ctx.Err())
}

func (c Containers) startOne(ctx context.Context, s engine.Standalone) (notices []string, failed []FailedContainer) {
	deadline := time.Now().Add(startPatience)
	for _, a := range s.Networks {
		connected, err := retryUntil(ctx, deadline, func() (bool, error) { return c.Client.ConnectAgain(ctx, s.ID, a) })
		if err != nil {
			failed = append(failed, FailedContainer{Name: s.Name, Lost: &a, Err: err})
		}
		if connected {
			notices = append(notices, fmt.Sprintf("connected container %s on %s to network %s again", s.Name, c.Host, a.Network))
		}
	}
	if len(failed) > 0 {
		return notices, failed
	}
	started, err := retryUntil(ctx, deadline, func() (bool, error) { return c.Client.StartAgain(ctx, s) })
	if err != nil {
		failed = append(failed, FailedContainer{Name: s.Name, Err: err})
	}
	if started {
		notices = append(notices, fmt.Sprintf("started container %s, which the restart of dockerd had stopped", s.Name))
	}
	return notices, failed
}

func retryUntil(ctx context.Context, deadline time.Time, change func() (bool, error)) (changed bool, err error) {
	for {
		changed, err = change()
		if err == nil || time.Now().After(deadline) || await.Sleep(ctx, 2*time.Second) != nil {
			return changed, err
		}
	}
}

// Finish is Start for the end of a command. It returns ErrContainerStopped with the names of the containers
// that fail, and leaves them to the operator.
func (c Containers) Finish(ctx context.Context) error {
	stopped, err := c.Start(ctx)
	if err != nil || len(stopped) == 0 {
		return err
	}
	for _, s := range stopped {
		err = errors.Join(err, fmt.Errorf("%w: %s: %v", ErrContainerStopped, s.Name, s.Err))
	}
	return errors.Join(err, c.save(nil))
}

func (c Containers) path() string { return filepath.Join(c.StateDir, "engine-containers.json") }

// read returns the notes by Containers.Host.
func (c Containers) read() (map[string][]engine.Standalone, error) {
	notes := map[string][]engine.Standalone{}
	stored, err := durable.ReadJSON[map[string][]engine.Standalone](c.path(), "list of stopped containers")
	if stored != nil {
		maps.Copy(notes, *stored)
	}
	return notes, err
}

func (c Containers) save(noted []engine.Standalone) error {
	notes, err := c.read()
	if err != nil {
		return err
	}
	notes[c.Host] = noted
	if len(noted) == 0 {
		delete(notes, c.Host)
	}
	if len(notes) == 0 {
		return durable.Remove(c.path())
	}
	return durable.WriteJSON(c.path(), notes)
}

// startContainers only warns, because dockerd itself is up. Containers.Finish returns what is left.
func (o *Outage) startContainers(ctx context.Context) {
	stopped, err := o.Containers().Start(ctx)
	if err != nil {
		o.Notice.printf("warning: containers outside the swarm may still be stopped: %v", err)
	}
	for _, s := range stopped {
		o.Notice.printf("warning: container %s is still stopped: %v", s.Name, s.Err)
	}
}
