package engine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ recovery.ServiceEditor = Daemon{}

// Workloads implements recovery.ServiceEditor.
func (d Daemon) Workloads(ctx context.Context) (workload.Swarm, error) {
	return d.Client.Workloads(ctx)
}

// Has implements recovery.ServiceEditor.
func (d Daemon) Has(ctx context.Context, what workload.Data) (bool, error) {
	err := d.Client.call(ctx, "inspect "+what.String(), callTimeout, func(ctx context.Context) (err error) {
		if what.Kind == workload.Image {
			_, err = d.Client.api.ImageInspect(ctx, what.Source)
		} else {
			_, err = d.Client.api.VolumeInspect(ctx, what.Source, client.VolumeInspectOptions{})
		}
		return err
	})
	if errdefs.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// Hold returns the current hold of a service.
func (c *Client) Hold(ctx context.Context, serviceID string) (h workload.Hold, held bool, err error) {
	err = c.call(ctx, "inspect service "+serviceID, callTimeout, func(ctx context.Context) error {
		found, err := c.api.ServiceInspect(ctx, serviceID, client.ServiceInspectOptions{})
		h, held = workloadService(found.Service).Hold()
		return err
	})
	return h, held, err
}

// EditNodeLabels implements recovery.ServiceEditor.
func (d Daemon) EditNodeLabels(ctx context.Context, id string, edit func(map[string]string)) error {
	err := d.Client.UpdateNode(ctx, id, func(spec *swarm.NodeSpec) {
		spec.Labels = maps.Collect(maps.All(spec.Labels))
		edit(spec.Labels)
	})
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// EditService implements recovery.ServiceEditor. It overrides the update settings, so that Swarm cannot undo the edit.
// A held service gets them back at its release, and any other one before EditService returns.
func (d Daemon) EditService(ctx context.Context, id string, edit func(*workload.Service)) error {
	var before, after workload.Service
	err := d.Client.updateService(ctx, id, func(s *workload.Service) bool {
		before = *s
		s.Labels = maps.Clone(s.Labels)
		s.Constraints = slices.Clone(s.Constraints)
		edit(s)
		after = *s
		return needsFirmUpdate(before, after)
	})
	if _, held := after.Hold(); err != nil || held {
		return err
	}
	resubmit := func() error {
		return d.Client.updateService(context.WithoutCancel(ctx), id, func(s *workload.Service) bool {
			_, held := s.Hold()
			return held
		})
	}
	if needsFirmUpdate(before, after) {
		d.Client.awaitReplacement(ctx, after)
		if err := resubmit(); err != nil {
			return err
		}
	} else if !before.HasLeftoverOverride() {
		return nil
	}
	return resubmit() // the previous spec becomes the same, so a rollback changes nothing
}

// updateService edits dockerd's own JSON, so that the spec keeps the fields that this client does not know.
// edit returns whether to override the update settings.
func (c *Client) updateService(ctx context.Context, id string, edit func(*workload.Service) (isFirm bool)) error {
	err := c.call(ctx, "update service "+id, callTimeout, func(ctx context.Context) error {
		return retryOnConflict(ctx, func() error {
			found, err := c.api.ServiceInspect(ctx, id, client.ServiceInspectOptions{})
			if err != nil {
				return err
			}
			s := workloadService(found.Service)
			isFirm := edit(&s)
			spec, err := editedSpec(found.Raw, s, isFirm)
			if err != nil {
				return err
			}
			return c.post(ctx, fmt.Sprintf("/services/%s/update?version=%d", found.Service.ID, found.Service.Version.Index), spec)
		})
	})
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// editedSpec returns the spec of a service with the labels, the image and the placement of s. It never
// removes the placement itself, because swarmkit's orchestrator dereferences it.
func editedSpec(service []byte, s workload.Service, isFirm bool) ([]byte, error) {
	var raw struct{ Spec map[string]any }
	decoder := json.NewDecoder(bytes.NewReader(service))
	decoder.UseNumber()
	if err := decoder.Decode(&raw); err != nil {
		return nil, err
	}
	task, ok := raw.Spec["TaskTemplate"].(map[string]any)
	if !ok {
		return nil, fmt.Errorf("service %s has no task template", s.Name)
	}
	old, _ := task["Placement"].(map[string]any)
	placement := maps.Collect(maps.All(old))
	placement["Constraints"], placement["MaxReplicas"] = s.Constraints, s.MaxPerNode
	labels := maps.Collect(maps.All(s.Labels))
	raw.Spec["Labels"], task["Placement"], task["ForceUpdate"] = labels, placement, s.Restarts
	if container, ok := task["ContainerSpec"].(map[string]any); ok && s.Image != "" {
		container["Image"] = s.Image
	}
	if err := restoreUpdateSettings(raw.Spec, labels); err != nil { // stopFirst must see the service's own order
		return nil, fmt.Errorf("service %s: %w", s.Name, err)
	}
	if err := setIsolated(raw.Spec, task, labels, s.Isolated); err != nil {
		return nil, fmt.Errorf("service %s: label %s: %w", s.Name, workload.IsolatedLabel, err)
	}
	container, _ := task["ContainerSpec"].(map[string]any)
	if err := cmp.Or(slowStart.set(container, labels, s.SlowStart), stopFirst.set(raw.Spec, labels, s.StopsFirst)); err != nil {
		return nil, fmt.Errorf("service %s: %w", s.Name, err)
	}
	if err := setUnchecked(task, labels, s.Unchecked); err != nil {
		return nil, fmt.Errorf("service %s: label %s: %w", s.Name, workload.UncheckedLabel, err)
	}
	if isFirm {
		overrideUpdateSettings(raw.Spec, labels)
	}
	return json.Marshal(raw.Spec)
}

// override is a temporary value for one field in a section of a spec. A label keeps the earlier value.
type override struct {
	label, section, field string
	value                 any
	// isDefault means that a missing section has the same effect. dockerd would fill a new one with other defaults.
	isDefault bool
}

var (
	slowStart = override{workload.StartPeriodLabel, "Healthcheck", "StartPeriod", 30 * 24 * time.Hour, false}
	stopFirst = override{workload.UpdateOrderLabel, "UpdateConfig", "Order", "stop-first", true}
)

// set applies the override or takes it back. The other fields keep what the operator has changed meanwhile.
func (o override) set(parent map[string]any, labels map[string]string, applies bool) error {
	text := labels[o.label]
	if parent == nil || applies == (text != "") {
		return nil
	}
	old, _ := parent[o.section].(map[string]any)
	section := maps.Collect(maps.All(old))
	delete(labels, o.label)
	switch {
	case applies:
		kept, _ := json.Marshal(section[o.field]) // it came from JSON
		labels[o.label] = string(kept)
		if old != nil || !o.isDefault {
			section[o.field] = o.value
		}
	case text == "null":
		delete(section, o.field)
	case json.Valid([]byte(text)):
		section[o.field] = json.RawMessage(text)
	default:
		return fmt.Errorf("label %s is not JSON", o.label)
	}
	parent[o.section] = section
	if len(section) == 0 {
		parent[o.section] = nil
	}
	return nil
}

// setUnchecked moves the health check of a spec into a label, or back. It also disables the health check of the image.
func setUnchecked(task map[string]any, labels map[string]string, unchecked bool) error {
	container, isContainer := task["ContainerSpec"].(map[string]any)
	text := labels[workload.UncheckedLabel]
	switch {
	case !isContainer, unchecked == (text != ""):
	case unchecked:
		value, _ := json.Marshal(container["Healthcheck"]) // it came from JSON
		labels[workload.UncheckedLabel] = string(value)
		container["Healthcheck"] = map[string]any{"Test": []string{"NONE"}}
	default:
		var kept json.RawMessage
		if err := json.Unmarshal([]byte(text), &kept); err != nil {
			return err
		}
		container["Healthcheck"] = kept
		delete(labels, workload.UncheckedLabel)
	}
	return nil
}

// setIsolated moves the networks and the published ports of a spec into a label, or back.
func setIsolated(spec, task map[string]any, labels map[string]string, isolated bool) error {
	var kept struct{ Networks, Ports any }
	old, _ := spec["EndpointSpec"].(map[string]any)
	endpoint := maps.Collect(maps.All(old))
	text := labels[workload.IsolatedLabel]
	switch {
	case isolated == (text != ""):
		return nil
	case isolated:
		kept.Networks, kept.Ports = task["Networks"], endpoint["Ports"]
		if kept.Networks == nil {
			kept.Networks = spec["Networks"]
		}
		value, _ := json.Marshal(kept) // it came from JSON
		labels[workload.IsolatedLabel], kept.Networks, kept.Ports = string(value), nil, nil
	default:
		if err := json.Unmarshal([]byte(text), &kept); err != nil {
			return err
		}
		delete(labels, workload.IsolatedLabel)
	}
	task["Networks"], endpoint["Ports"], spec["EndpointSpec"] = kept.Networks, kept.Ports, endpoint
	delete(spec, "Networks") // its deprecated place
	return nil
}

// post sends JSON that the types of the client could not represent. It uses dockerd's own API version,
// because dockerd clears the fields that are newer than the version of a request.
func (c *Client) post(ctx context.Context, path string, body []byte) error {
	ping, err := c.api.Ping(ctx, client.PingOptions{})
	if err != nil {
		return err
	}
	version := cmp.Or(ping.APIVersion, c.api.ClientVersion())
	resp, err := c.api.roundTrip(ctx, http.MethodPost, "/v"+version+path, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return statusError(resp)
}

func statusError(resp *http.Response) error {
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	var answer struct{ Message string }
	_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<16)).Decode(&answer) // the HTTP status is enough
	return fmt.Errorf("%s: %s", resp.Status, answer.Message)
}

// roundTrip sends a request for which the client has no method.
func (a tolerantAPI) roundTrip(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+client.DummyHost+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return a.Dialer()(ctx) }
	return (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
}
