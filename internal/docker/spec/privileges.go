package spec

import (
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

func privileges(left *api.Privileges) *swarm.Privileges {
	if left == nil {
		return nil
	}
	p := &swarm.Privileges{NoNewPrivileges: unconverted.Pop(&left.NoNewPrivileges), CredentialSpec: credentials(left.CredentialSpec)}
	if s := left.SELinuxContext; s != nil {
		p.SELinuxContext = &swarm.SELinuxContext{
			Disable: unconverted.Pop(&s.Disable), User: unconverted.Pop(&s.User), Role: unconverted.Pop(&s.Role),
			Type: unconverted.Pop(&s.Type), Level: unconverted.Pop(&s.Level),
		}
	}
	if s := left.Seccomp; s != nil {
		p.Seccomp = &swarm.SeccompOpts{
			Profile: unconverted.Pop(&s.Profile),
			Mode: enum(&s.Mode, map[api.Privileges_SeccompOpts_SeccompMode]swarm.SeccompMode{
				api.Privileges_SeccompOpts_DEFAULT:    swarm.SeccompModeDefault,
				api.Privileges_SeccompOpts_UNCONFINED: swarm.SeccompModeUnconfined,
				api.Privileges_SeccompOpts_CUSTOM:     swarm.SeccompModeCustom,
			}),
		}
	}
	if a := left.Apparmor; a != nil {
		p.AppArmor = &swarm.AppArmorOpts{Mode: enum(&a.Mode, map[api.Privileges_AppArmorOpts_AppArmorMode]swarm.AppArmorMode{
			api.Privileges_AppArmorOpts_DEFAULT:  swarm.AppArmorModeDefault,
			api.Privileges_AppArmorOpts_DISABLED: swarm.AppArmorModeDisabled,
		})}
	}
	return p
}

func credentials(left *api.Privileges_CredentialSpec) *swarm.CredentialSpec {
	if left == nil {
		return nil
	}
	c := &swarm.CredentialSpec{}
	switch s := unconverted.Pop(&left.Source).(type) {
	case *api.Privileges_CredentialSpec_File:
		c.File = s.File
	case *api.Privileges_CredentialSpec_Registry:
		c.Registry = s.Registry
	case *api.Privileges_CredentialSpec_Config:
		c.Config = s.Config
	}
	return c
}
