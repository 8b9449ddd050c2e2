package holds

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// ServiceEditor updates services. It ignores a service that is gone.
type ServiceEditor interface {
	EditService(ctx context.Context, id string, edit func(*workload.Service)) error
}

// RestoreUpdateSettings gives their own update settings back to the services whose update was interrupted.
func RestoreUpdateSettings(ctx context.Context, d ServiceEditor, services []workload.Service) error {
	for _, s := range services {
		if !s.HasLeftoverOverride() {
			continue
		}
		if err := d.EditService(ctx, s.ID, func(*workload.Service) {}); err != nil {
			return err
		}
	}
	return nil
}
