package spec

import (
	"net/netip"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

func containerSpec(left *api.ContainerSpec) *swarm.ContainerSpec {
	c := &swarm.ContainerSpec{
		Image:           unconverted.Pop(&left.Image),
		Labels:          unconverted.Pop(&left.Labels),
		Command:         unconverted.Pop(&left.Command),
		Args:            unconverted.Pop(&left.Args),
		Hostname:        unconverted.Pop(&left.Hostname),
		Env:             unconverted.Pop(&left.Env),
		Dir:             unconverted.Pop(&left.Dir),
		User:            unconverted.Pop(&left.User),
		Groups:          unconverted.Pop(&left.Groups),
		StopSignal:      unconverted.Pop(&left.StopSignal),
		TTY:             unconverted.Pop(&left.TTY),
		OpenStdin:       unconverted.Pop(&left.OpenStdin),
		ReadOnly:        unconverted.Pop(&left.ReadOnly),
		StopGracePeriod: unconverted.PopDuration(&left.StopGracePeriod),
		Hosts:           unconverted.Pop(&left.Hosts),
		Sysctls:         unconverted.Pop(&left.Sysctls),
		CapabilityAdd:   unconverted.Pop(&left.CapabilityAdd),
		CapabilityDrop:  unconverted.Pop(&left.CapabilityDrop),
		OomScoreAdj:     unconverted.Pop(&left.OomScoreAdj),
		Privileges:      privileges(left.Privileges),
		Healthcheck:     healthcheck(left.Healthcheck),
		DNSConfig:       dns(left.DNSConfig),
		Isolation:       isolation(&left.Isolation),
		Ulimits:         ulimits(unconverted.Pop(&left.Ulimits)),
		Mounts:          mounts(left.Mounts),
		Secrets:         secrets(left.Secrets),
		Configs:         configs(left.Configs),
	}
	if on := unconverted.Pop(&left.Init); on != nil {
		c.Init = &on.Value
	}
	return c
}

func isolation(left *api.ContainerSpec_Isolation) container.Isolation {
	return enum(left, map[api.ContainerSpec_Isolation]container.Isolation{
		api.ContainerIsolationDefault: container.IsolationDefault,
		api.ContainerIsolationProcess: container.IsolationProcess,
		api.ContainerIsolationHyperV:  container.IsolationHyperV,
	})
}

func healthcheck(left *api.HealthConfig) *container.HealthConfig {
	if left == nil {
		return nil
	}
	return &container.HealthConfig{
		Test:          unconverted.Pop(&left.Test),
		Retries:       int(unconverted.Pop(&left.Retries)),
		Interval:      orZero(unconverted.PopDuration(&left.Interval)),
		Timeout:       orZero(unconverted.PopDuration(&left.Timeout)),
		StartPeriod:   orZero(unconverted.PopDuration(&left.StartPeriod)),
		StartInterval: orZero(unconverted.PopDuration(&left.StartInterval)),
	}
}

func orZero(d *time.Duration) time.Duration {
	if d == nil {
		return 0
	}
	return *d
}

// dns leaves unconverted an address that the API's types cannot hold.
func dns(left *api.ContainerSpec_DNSConfig) *swarm.DNSConfig {
	if left == nil {
		return nil
	}
	d := &swarm.DNSConfig{Search: unconverted.Pop(&left.Search), Options: unconverted.Pop(&left.Options)}
	var odd []string
	for _, text := range left.Nameservers {
		addr, err := netip.ParseAddr(text)
		if err != nil {
			odd = append(odd, text)
			continue
		}
		d.Nameservers = append(d.Nameservers, addr)
	}
	left.Nameservers = odd
	return d
}

func ulimits(list []*api.ContainerSpec_Ulimit) []*container.Ulimit {
	var all []*container.Ulimit
	for _, u := range list {
		all = append(all, &container.Ulimit{Name: u.Name, Soft: u.Soft, Hard: u.Hard})
	}
	return all
}

func secrets(left []*api.SecretReference) []*swarm.SecretReference {
	var all []*swarm.SecretReference
	for _, r := range left {
		t, ok := r.Target.(*api.SecretReference_File)
		if !ok {
			continue
		}
		f := unconverted.Pop(&t.File)
		all = append(all, &swarm.SecretReference{
			SecretID: unconverted.Pop(&r.SecretID), SecretName: unconverted.Pop(&r.SecretName),
			File: &swarm.SecretReferenceFileTarget{Name: f.Name, UID: f.UID, GID: f.GID, Mode: f.Mode},
		})
	}
	return all
}

func configs(left []*api.ConfigReference) []*swarm.ConfigReference {
	var all []*swarm.ConfigReference
	for _, r := range left {
		to := &swarm.ConfigReference{ConfigID: r.ConfigID, ConfigName: r.ConfigName}
		switch t := r.Target.(type) {
		case *api.ConfigReference_File:
			f := t.File
			to.File = &swarm.ConfigReferenceFileTarget{Name: f.Name, UID: f.UID, GID: f.GID, Mode: f.Mode}
		case *api.ConfigReference_Runtime:
			to.Runtime = &swarm.ConfigReferenceRuntimeTarget{}
		default:
			continue
		}
		*r = api.ConfigReference{}
		all = append(all, to)
	}
	return all
}
