package recover

import (
	"context"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// ImageSwitcher is an optional interface of a DataRestorer.
type ImageSwitcher interface {
	// SwitchImage updates a service that names its image by a digest, so that it runs the backup of that image
	// without a registry. It reports whether the plan has such a backup, and the node of a task lacks the image.
	SwitchImage(ctx context.Context, p *Plan, service string) (bool, error)
}

// switchImages reports whether it has updated a service. It is called after the wait for the services, so that
// they keep their digests if the swarm's own registry returns.
func (p *placer) switchImages(ctx context.Context, model *workload.Model, short []workload.Shortfall) (updated bool) {
	switcher, ok := p.o.Gather.Data.(ImageSwitcher)
	if !ok {
		return false
	}
	for _, f := range short {
		if f.Waits || len(model.UnpreparedOn(f.Service)) == 0 {
			continue
		}
		switched, err := switcher.SwitchImage(ctx, p.plan(), f.Service)
		if err != nil {
			p.o.Progress(fmt.Sprintf("warning: service %s cannot start on its restored image: %v", f.Service, err))
			continue
		}
		updated = updated || switched
	}
	return updated
}
