// Package spec converts swarmkit's specs to those of the Docker API, so that an object
// from a log can be created again. It follows moby daemon/cluster/convert, but also lists
// the fields that the API cannot express.
package spec

import (
	"errors"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

// ErrNotContainer is returned by Service for plugins and attachments.
var ErrNotContainer = errors.New("it runs no containers")

// Secret converts a spec and lists the fields that the API cannot express.
func Secret(spec *api.SecretSpec) (swarm.SecretSpec, []string) {
	left := spec.Copy()
	s := swarm.SecretSpec{
		Annotations: annotations(&left.Annotations),
		Data:        unconverted.Pop(&left.Data),
		Driver:      driver(&left.Driver),
		Templating:  driver(&left.Templating),
	}
	return s, unconverted.Fields(left)
}

// Config converts a spec and lists the fields that the API cannot express.
func Config(spec *api.ConfigSpec) (swarm.ConfigSpec, []string) {
	left := spec.Copy()
	s := swarm.ConfigSpec{
		Annotations: annotations(&left.Annotations),
		Data:        unconverted.Pop(&left.Data),
		Templating:  driver(&left.Templating),
	}
	return s, unconverted.Fields(left)
}

func annotations(a *api.Annotations) swarm.Annotations {
	return swarm.Annotations{Name: unconverted.Pop(&a.Name), Labels: unconverted.Pop(&a.Labels)}
}

func driver(d **api.Driver) *swarm.Driver {
	if *d == nil {
		return nil
	}
	taken := unconverted.Pop(d)
	return &swarm.Driver{Name: taken.Name, Options: taken.Options}
}

// enum converts and clears an enum value. An unknown one stays.
func enum[V comparable, W ~string](v *V, names map[V]W) W {
	w, ok := names[*v]
	if ok {
		unconverted.Pop(v)
	}
	return w
}
