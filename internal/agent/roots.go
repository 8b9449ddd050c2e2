package agent

import (
	"context"
	"crypto/x509"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

const (
	rootsInterval = 15 * time.Second
	// rootsReadInterval is the minimum time between two reads of the log.
	rootsReadInterval = time.Minute
	rootsTimeout      = 5 * time.Second
)

// roots tracks the swarm's CA certificates; a node's own files may lag behind a rotation. The API
// shows the current certificate, and the log also has the next.
type roots struct {
	a       *Agent
	known   atomic.Pointer[[]*x509.Certificate]
	readAt  time.Time // when the log was last read
	settled bool      // the log was read, and cannot change without a leader
}

// list is safe for concurrent use.
func (r *roots) list() []*x509.Certificate {
	if known := r.known.Load(); known != nil {
		return *known
	}
	return nil
}

func (r *roots) run(ctx context.Context) error {
	for ctx.Err() == nil {
		r.refresh(ctx)
		_ = await.Sleep(ctx, rootsInterval)
	}
	return nil
}

func (r *roots) refresh(ctx context.Context) {
	if r.a.isPlainWorker() {
		return
	}
	limited, cancel := context.WithTimeout(ctx, rootsTimeout)
	defer cancel()
	cluster, err := r.a.client.Cluster(limited)
	if err == nil && !cluster.Rotating {
		r.settled = false
		r.set([]byte(cluster.Root))
		return
	}
	if (err != nil && r.settled) || time.Since(r.readAt) < rootsReadInterval {
		return
	}
	answer, _, err := r.a.program.query(ctx, logReadTimeout, topicRoots, "--dir", r.a.dir)
	r.readAt = time.Now()
	if err != nil {
		if ctx.Err() == nil {
			r.a.log.Info("the CA of the swarm cannot be read from the log", "err", err)
		}
		return
	}
	r.settled = true
	r.set([]byte(answer.Roots))
}

func (r *roots) set(pem []byte) {
	certificates, err := nodecert.Parse(pem)
	if err != nil {
		r.a.log.Warn("the CA of the swarm cannot be read", "err", err)
		return
	}
	r.known.Store(&certificates)
}
