// Package holds keeps a service from running on the nodes that lack its data. Recoveries, restores and undeletes share it.
package holds

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// NodeEditor changes the labels of nodes. It ignores a node that is gone.
type NodeEditor interface {
	EditNodeLabels(ctx context.Context, id string, edit func(map[string]string)) error
}

// Apply holds a service in a running swarm. constrain must apply the guard to the service's spec.
//
// The nodes with the data get their label first, or the swarm would stop the tasks on them. The others
// lose it last, which stops their tasks whatever the service's settings for updates are. An earlier hold
// may have left the label there.
func Apply(ctx context.Context, d NodeEditor, g workload.Guard, constrain func() error) error {
	for _, home := range g.Present {
		if err := Allow(ctx, d, home.NodeID, g.NodeLabel); err != nil {
			return err
		}
	}
	if err := constrain(); err != nil {
		return err
	}
	for _, home := range g.Missing {
		if err := Forbid(ctx, d, home.NodeID, g.NodeLabel); err != nil {
			return err
		}
	}
	return nil
}

// Allow lets the held service with this node label run on a node.
func Allow(ctx context.Context, d NodeEditor, nodeID, label string) error {
	return d.EditNodeLabels(ctx, nodeID, func(labels map[string]string) { labels[label] = workload.DataLabelValue })
}

// Forbid stops the tasks of the held service with this node label on a node.
func Forbid(ctx context.Context, d NodeEditor, nodeID, label string) error {
	return d.EditNodeLabels(ctx, nodeID, func(labels map[string]string) { delete(labels, label) })
}
