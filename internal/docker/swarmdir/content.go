package swarmdir

import (
	"errors"
	"fmt"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

var errNoContent = errors.New("the swarm does not store its content")

// Content returns the data of a secret or a config.
func Content(o raftlog.Object) ([]byte, error) {
	value, err := o.Value()
	if err != nil {
		return nil, err
	}
	switch v := value.(type) {
	case *api.Config:
		return v.Spec.Data, nil
	case *api.Secret:
		if v.Spec.Driver != nil && len(v.Spec.Data) == 0 {
			return nil, fmt.Errorf("%s: %w, its driver %q does", o, errNoContent, v.Spec.Driver.Name)
		}
		return v.Spec.Data, nil
	}
	return nil, fmt.Errorf("%s: %w", o, errNoContent)
}
