package e2e

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestColdSnapshotRestored restores objects, and then the swarm, from a cold snapshot, which contains
// the lease under which it was taken.
func TestColdSnapshotRestored(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		leader := f.leader()
		saved, api := f.others(leader)[0], f.client(leader)
		f.createSubnet(api, "back")
		modern := f.node(leader).EngineVersion >= "27" // API 1.46
		if modern {
			f.createModernObjects(api)
		}
		f.backup(saved)
		f.wantPrinted(leader, append([]string{"log", "state", "config"}, f.snapshotFlags()...), "swarmdr-lease")

		_, err := api.NetworkRemove(f.Context(), "back", client.NetworkRemoveOptions{})
		f.check(err)
		f.createSubnet(api, "squatter")
		f.waitFor("the subnet is in use", func() bool {
			r, err := api.NetworkInspect(f.Context(), "squatter", client.NetworkInspectOptions{})
			return err == nil && len(r.Network.IPAM.Config) > 0
		})
		out, _, code := f.try(leader, append([]string{"recover", "undelete", "--all-missing"}, f.snapshotFlags()...)...)
		if code != 3 || !strings.Contains(out, "overlaps the network squatter") || strings.Contains(out, "swarmdr-lease") {
			t.Errorf("exit %d\n%s", code, out)
		}
		if modern {
			f.testModernObjects(leader)
		}

		f.renew(f.managers()...)
		flags := append(f.snapshotFlags(), "--fenced", strings.Join(f.others(saved), ","))
		f.bringBack(saved, flags, nil)
		if configs := f.on(saved, "log", "state", "config"); strings.Contains(configs, "swarmdr-") {
			t.Errorf("the lease came back:\n%s", configs)
		}
		again := append([]string{"recover", "plan", "--advertise-addr", f.node(saved).Address.String()}, flags...)
		f.wantExit(3, "another manager already uses the new address", leader, again...)
	})
}

func (f *fixture) createSubnet(api *client.Client, name string) {
	f.Helper()
	ipam := &network.IPAM{Config: []network.IPAMConfig{{Subnet: netip.MustParsePrefix("10.77.0.0/24")}}}
	_, err := api.NetworkCreate(f.Context(), name, client.NetworkCreateOptions{Driver: "overlay", IPAM: ipam})
	f.check(err)
}

// createModernObjects creates objects that Docker 20.10 does not support. The volume stays pending, as
// no plugin serves it.
func (f *fixture) createModernObjects(api *client.Client) {
	f.Helper()
	_, err := api.VolumeCreate(f.Context(), client.VolumeCreateOptions{Name: "data", Driver: "csi", ClusterVolumeSpec: &volume.ClusterVolumeSpec{
		AccessMode: &volume.AccessMode{Scope: volume.ScopeSingleNode, Sharing: volume.SharingNone, MountVolume: &volume.TypeMount{}},
	}})
	f.check(err)
	for name, m := range map[string]mount.Mount{
		"db":    {Type: mount.TypeCluster, Source: "data", Target: "/data"},
		"cache": {Type: mount.TypeTmpfs, Target: "/tmp", TmpfsOptions: &mount.TmpfsOptions{Options: [][]string{{"exec"}}}},
	} {
		_, err := api.ServiceCreate(f.Context(), client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
			Annotations:  swarm.Annotations{Name: name},
			TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage, Mounts: []mount.Mount{m}}},
			Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64)}},
		}})
		f.check(err)
	}
}

// testModernObjects removes those objects, and restores them into their own swarm and into a swarm of
// the installed Docker Engine.
func (f *fixture) testModernObjects(leader string) {
	api := f.client(leader)
	for _, name := range []string{"db", "cache"} {
		_, err := api.ServiceRemove(f.Context(), name, client.ServiceRemoveOptions{})
		f.check(err)
	}
	_, err := api.VolumeRemove(f.Context(), "data", client.VolumeRemoveOptions{Force: true})
	f.check(err)
	undelete := append([]string{"recover", "undelete", "--unlock-key-file", f.lab.UnlockKeyFile()}, f.snapshotFlags()...)
	out, _, _ := f.try(leader, slices.Concat(undelete, []string{"--all-missing"})...)
	if !strings.Contains(out, "needs the cluster volume data") || !strings.Contains(out, "the log does not contain its data") {
		f.Errorf("the cluster volume is not named:\n%s", out)
	}

	undelete = append(undelete, "--service", "cache", "--other-swarm", "-o", "json")
	for _, into := range []*fixture{f, newLoneFixture(f.T, lab.Options{Managers: 1})} {
		var plan undeleted
		out := into.on("m1", undelete...)
		f.decode(out, &plan)
		for range 2 { // the second run has nothing to change
			into.on("m1", slices.Concat(undelete, []string{"--confirm", plan.Token})...)
		}
		r, err := into.client("m1").ServiceInspect(f.Context(), "cache", client.ServiceInspectOptions{})
		f.check(err)
		kept := strings.Contains(fmt.Sprint(r.Service.Spec.TaskTemplate.ContainerSpec.Mounts[0].TmpfsOptions), "exec")
		if warned := strings.Contains(out, "TmpfsOptions.Options (needs API 1.46)"); kept == warned || into == f && !kept {
			f.Errorf("Docker %s: tmpfs options kept: %v, after the plan\n%s", into.node("m1").EngineVersion, kept, out)
		}
	}
}

// TestDiscardedTail gives the survivor an entry that no majority has. The recovery drops it,
// and the lease that a backup had left before.
func TestDiscardedTail(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		leader := f.leader()
		f.shell(leader, "echo {} | docker config create swarmdr-lease -")
		acked := f.secrets(leader, "acked", 3)
		f.kill(f.others(leader)...)
		f.shell(leader, "echo x | timeout 10 docker secret create never -")
		f.wantPrinted(leader, []string{"log", "state", "all"}, "swarmdr-lease", "never")

		flags := []string{"--method", "force-new-cluster", "--discard-tail", "--fenced", strings.Join(f.others(leader), ",")}
		f.runRecovery(leader, f.plan(leader, flags).Token, flags, nil)
		f.wantSecrets(leader, acked)
		if state := f.on(leader, "log", "state", "all"); strings.Contains(state, "swarmdr-lease") || strings.Contains(state, "never") {
			t.Errorf("the lease or the tail came back:\n%s", state)
		}
	})
}
