package health

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// apiQuery asks the API for the managers in the background, so that a busy dockerd does not delay the
// probes.
type apiQuery struct {
	cancel context.CancelFunc
	done   chan struct{}
	view   quorum.View // view and err are set once done is closed
	err    error
}

func startAPIQuery(ctx context.Context, e Engine) *apiQuery {
	ctx, stop := context.WithCancel(ctx)
	q := &apiQuery{cancel: stop, done: make(chan struct{})}
	go func() {
		defer close(q.done)
		q.view, q.err = e.Quorum(ctx)
	}()
	return q
}

// wait returns the answer, or the error of ctx if that ends first.
func (q *apiQuery) wait(ctx context.Context) (quorum.View, error) {
	select {
	case <-q.done:
	case <-ctx.Done():
	}
	select {
	case <-q.done: // the answer wins a tie
		return q.view, q.err
	default:
		return quorum.View{}, ctx.Err()
	}
}

func (q *apiQuery) stop() {
	q.cancel()
	<-q.done
}
