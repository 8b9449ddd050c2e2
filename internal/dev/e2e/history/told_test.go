package history_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// logged is an object as `log state -o json --reveal` prints it.
type logged struct {
	Kind, ID, Name string
	Object         struct {
		Meta struct {
			Version struct {
				Index uint64 `json:",string"`
			}
			CreatedAt, UpdatedAt time.Time
		}
		Spec struct {
			Annotations struct {
				Name   string
				Labels map[string]string
			}
			Data       string
			Task       loggedTask
			Replicated *struct {
				Replicas uint64 `json:",string"`
			}
			Availability, DesiredRole     string
			Attachable, Internal, Ingress bool
		}
		Status      struct{ State, Addr string }
		DriverState struct{ Name string }
		Ipam        struct{ Configs []struct{ Subnet string } }
	}
}

type loggedTask struct {
	Container struct {
		Image   string
		Env     []string
		Secrets []struct {
			SecretID, SecretName string
			File                 struct{ Name string }
		}
		Configs []struct {
			ConfigID, ConfigName string
			File                 struct{ Name string }
		}
	}
	Networks []struct{ Target string }
}

// objectsFromLog replays a log.
func objectsFromLog(f *e2e.Fixture, flags ...string) e2e.Objects {
	f.Helper()
	var list []logged
	f.Decode(f.On("m1", append([]string{"log", "state", "all", "-o", "json", "--reveal"}, flags...)...), &list)
	all := e2e.Objects{}
	for _, o := range list {
		m, s := o.Object.Meta, o.Object.Spec
		t := e2e.Told{Name: s.Annotations.Name, Version: m.Version.Index, Created: m.CreatedAt, Updated: m.UpdatedAt, Labels: s.Annotations.Labels, Spec: ""}
		switch o.Kind {
		case "secret":
		case "config":
			t.Spec = s.Data
		case "service":
			t.Spec = o.serviceSpec()
		case "node":
			t.Name, t.Spec = o.Name, o.nodeSpec()
		case "network":
			t = e2e.Told{Name: t.Name, Labels: t.Labels, Spec: o.networkSpec()}
		default:
			continue
		}
		if o.Kind == "network" && slices.Contains([]string{"host", "bridge"}, o.Object.DriverState.Name) {
			continue // node-local networks, in the log since 17.12
		}
		all.Add(o.Kind, o.ID, t)
	}
	return all
}

// nodeSpec fills in the values that protobuf omits as zero.
func (o logged) nodeSpec() string {
	role, availability := strings.ToLower(o.Object.Spec.DesiredRole), strings.ToLower(o.Object.Spec.Availability)
	if role == "" {
		role = "worker"
	}
	if availability == "" {
		availability = "active"
	}
	return fmt.Sprint(swarm.NodeRole(role), swarm.NodeAvailability(availability),
		swarm.NodeState(strings.ToLower(o.Object.Status.State)), o.Object.Status.Addr)
}

func (o logged) networkSpec() string {
	s := o.Object.Spec
	text := fmt.Sprint(o.Object.DriverState.Name, s.Attachable, s.Internal, s.Ingress)
	for _, c := range o.Object.Ipam.Configs {
		text += c.Subnet
	}
	return text
}

func (o logged) serviceSpec() string {
	task := o.Object.Spec.Task
	words := append([]string{task.Container.Image}, task.Container.Env...)
	for _, s := range task.Container.Secrets {
		words = append(words, s.SecretID, s.SecretName, s.File.Name)
	}
	for _, c := range task.Container.Configs {
		words = append(words, c.ConfigID, c.ConfigName, c.File.Name)
	}
	for _, n := range task.Networks {
		words = append(words, n.Target)
	}
	mode := "global"
	if r := o.Object.Spec.Replicated; r != nil {
		mode = fmt.Sprint(r.Replicas)
	}
	return strings.Join(append(words, mode), " ")
}
