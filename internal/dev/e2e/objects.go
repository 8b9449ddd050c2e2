package e2e

import (
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
)

// Told has the fields of an object that both dockerd and the log provide. A field is zero if the API
// omits it for that kind.
type Told struct {
	Name             string
	Version          uint64
	Created, Updated time.Time
	Labels           map[string]string
	Spec             string
}

// Objects is keyed by "kind id".
type Objects map[string]Told

// Add stores an object in comparable form, with times in UTC and nil for empty labels.
func (all Objects) Add(kind, id string, t Told) {
	t.Created, t.Updated = t.Created.UTC(), t.Updated.UTC()
	if len(t.Labels) == 0 {
		t.Labels = nil
	}
	all[kind+" "+id] = t
}

// ObjectsFromAPI asks the API of a live manager.
func (f *Fixture) ObjectsFromAPI(node string) Objects {
	f.Helper()
	c, ctx, all := f.Client(node), f.Context(), Objects{}
	defer c.Close()
	secrets, err := c.SecretList(ctx, client.SecretListOptions{})
	f.Check(err)
	for _, s := range secrets.Items {
		all.Add("secret", s.ID, ofMeta(s.Meta, s.Spec.Annotations, ""))
	}
	configs, err := c.ConfigList(ctx, client.ConfigListOptions{})
	f.Check(err)
	for _, s := range configs.Items {
		if s.Spec.Name != "swarmdr-lease" { // a recovery takes the lease to restart dockerd for its overlay networks
			all.Add("config", s.ID, ofMeta(s.Meta, s.Spec.Annotations, base64.StdEncoding.EncodeToString(s.Spec.Data)))
		}
	}
	services, err := c.ServiceList(ctx, client.ServiceListOptions{})
	f.Check(err)
	for _, s := range services.Items {
		all.Add("service", s.ID, ofMeta(s.Meta, s.Spec.Annotations, serviceSpec(s.Spec)))
	}
	nodes, err := c.NodeList(ctx, client.NodeListOptions{})
	f.Check(err)
	for _, n := range nodes.Items {
		t := ofMeta(n.Meta, n.Spec.Annotations, fmt.Sprint(n.Spec.Role, n.Spec.Availability, n.Status.State, n.Status.Addr))
		t.Name = n.Description.Hostname
		all.Add("node", n.ID, t)
	}
	f.addNetworks(c, all)
	return all
}

func (f *Fixture) addNetworks(c *client.Client, all Objects) {
	networks, err := c.NetworkList(f.Context(), client.NetworkListOptions{})
	f.Check(err)
	for _, n := range networks.Items {
		if n.Scope != "swarm" {
			continue
		}
		spec := fmt.Sprint(n.Driver, n.Attachable, n.Internal, n.Ingress)
		for _, config := range n.IPAM.Config {
			spec += config.Subnet.String()
		}
		all.Add("network", n.ID, Told{Name: n.Name, Labels: n.Labels, Spec: spec})
	}
}

func ofMeta(m swarm.Meta, notes swarm.Annotations, spec string) Told {
	return Told{notes.Name, m.Version.Index, m.CreatedAt, m.UpdatedAt, notes.Labels, spec}
}

func serviceSpec(s swarm.ServiceSpec) string {
	c := s.TaskTemplate.ContainerSpec
	words := append([]string{c.Image}, c.Env...)
	for _, secret := range c.Secrets {
		words = append(words, secret.SecretID, secret.SecretName, secret.File.Name)
	}
	for _, config := range c.Configs {
		words = append(words, config.ConfigID, config.ConfigName, config.File.Name)
	}
	for _, network := range s.TaskTemplate.Networks {
		words = append(words, network.Target)
	}
	mode := "global"
	if s.Mode.Replicated != nil {
		mode = fmt.Sprint(*s.Mode.Replicated.Replicas)
	}
	return strings.Join(append(words, mode), " ")
}

// Settled omits the changes that dockerd makes at startup.
func (all Objects) Settled() Objects {
	left := Objects{}
	for key, t := range all {
		t.Version, t.Updated = 0, time.Time{}
		if strings.HasPrefix(key, "node ") {
			t.Spec = ""
		}
		left[key] = t
	}
	return left
}
