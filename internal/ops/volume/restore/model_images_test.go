package restore_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// innerRegistry runs in the swarm, and is lost with it. outerRegistry does not, which only the operator knows.
const (
	innerRegistry  = "registry.internal:5000"
	outerRegistry  = "registry.example.com"
	publicRegistry = "ghcr.io"
)

// modelImage is the truth about the image of a service.
type modelImage struct {
	// name is in the spec, and stands for id. builds counts the images that the service has had.
	name, id string
	builds   int
	// previous is the name before the last release.
	previous string
	// runs has the ID of the image of each task.
	runs map[string]string
}

func (i *modelImage) build(service string) {
	i.builds++
	i.id = fmt.Sprint(service, "-build-", i.builds)
}

// newImage returns the reference of a new release.
func (m *model) newImage(service string) string {
	if m.images[service] == nil {
		m.images[service] = &modelImage{runs: map[string]string{}}
	}
	i := m.images[service]
	i.build(service)
	i.previous = i.name
	i.name = fmt.Sprint(service, ":", i.builds)
	if registry := pick(m, "", "", innerRegistry, innerRegistry, outerRegistry, publicRegistry); registry != "" {
		i.name = registry + "/" + i.name + pick(m, "", fmt.Sprintf("@sha256:%064x", m.random.Uint64()))
		i.id += nodetest.Pulled
	}
	return i.name
}

func imageID(w *world, nodeID, name string) string {
	image, err := w.Nodes[nodeID].Image(w.Context(), name)
	require.NoError(w, err)
	if image == nil {
		return ""
	}
	return image.ID
}

// startImage gives a new task its image. A node that lacks it pulls it, or gets it from the operator.
func (m *model) startImage(t workload.Task) {
	i := m.images[t.ServiceID]
	if i == nil || i.runs[t.ID] != "" {
		return
	}
	m.BuildImage(t.NodeID, i.name, i.id)
	m.Nodes[t.NodeID].RunImage(t.ServiceID, i.name)
	i.runs[t.ID] = i.id
}

func (m *model) supplyImage(service string) {
	for _, id := range modelNodes {
		m.BuildImage(id, m.images[service].name, m.images[service].id)
	}
}

func (m *model) pruneImage(id string) {
	for _, n := range m.Nodes {
		n.RemoveImage(id)
	}
}

// forceUpdate replaces the task of a service on its node.
func (m *model) forceUpdate(service string) {
	for _, t := range running(m.world, service) {
		m.Preferred = t.NodeID
	}
	m.Edit(service, func(s *workload.Service) { s.Restarts++ })
}

func (m *model) imageEvent(s workload.Service) {
	i := m.images[s.Name]
	if i == nil {
		return
	}
	kind := pick(m, "release", "release", "release without layers", "rebuild", "rebuild and restart", "rebuild and prune", "prune")
	old := i.id
	switch {
	case strings.HasPrefix(kind, "release"):
		name := m.newImage(s.Name)
		m.Edit(s.Name, func(s *workload.Service) { s.Image = name })
		m.forceUpdate(s.Name)
		m.setLacksLayers(kind == "release without layers")
	case strings.HasPrefix(kind, "rebuild") && !strings.Contains(i.name, "@"):
		i.build(s.Name)
		m.supplyImage(s.Name)
	}
	if strings.HasSuffix(kind, "restart") {
		m.forceUpdate(s.Name)
	}
	if strings.HasSuffix(kind, "prune") {
		m.pruneImage(old)
	}
	m.Logf("%s (%s): %s is %s", kind, s.Name, i.name, i.id)
}

func (m *model) setLacksLayers(lacks bool) {
	for _, n := range m.Nodes {
		n.LacksLayers = lacks
	}
}

// startingEngine notes which of the images that it loads no task could start.
type startingEngine struct {
	*nodetest.Node
	incomplete *sync.Map // by ID. A node loads several images at once.
}

func (e startingEngine) LoadImage(ctx context.Context, from io.Reader) (string, error) {
	var archive bytes.Buffer
	id, err := e.Node.LoadImage(ctx, io.TeeReader(from, &archive))
	e.incomplete.Store(id, !strings.Contains(archive.String(), nodetest.Archive(id)["layer.tar"]))
	return id, err
}

func (e startingEngine) isIncomplete(id string) bool {
	found, _ := e.incomplete.Load(id)
	return found == true
}

// checkImage requires that a node of a recovered swarm can start the image that the service has run, or would have.
func (m *model) checkImage(c *world, service, nodeID string) {
	i := m.images[service]
	if i == nil {
		return
	}
	want, isKnown := i.id, slices.ContainsFunc(modelNodes, func(id string) bool { return imageID(m.world, id, i.name) != "" })
	for _, t := range running(m.world, service) {
		want = i.runs[t.ID]
		isKnown = true
	}
	isOutside := strings.HasPrefix(i.name, publicRegistry) || strings.HasPrefix(i.name, outerRegistry)
	if isOutside && strings.Contains(want, nodetest.Pulled) {
		return
	}
	tag, _, _ := strings.Cut(i.name, "@")
	switch got := imageID(c, nodeID, tag); {
	case got == "", isKnown && got != want:
		m.Errorf("%s is called protected, but after a recovery %s has %q as %s, want %s", service, nodeID, got, tag, want)
	case c.Nodes[nodeID].Engine.(startingEngine).isIncomplete(got):
		m.Errorf("%s is called protected, but after a recovery its image has no layers", service)
	}
}
