package backups_test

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

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestColdSnapshotRestored restores objects, and then the swarm, from a cold snapshot, which contains
// the lease under which it was taken.
func TestColdSnapshotRestored(t *testing.T) {
	e2e.OnOneEngine(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		leader := f.Leader()
		saved, api := f.Others(leader)[0], f.Client(leader)
		createSubnet(f, api, "back")
		modern := f.Node(leader).EngineVersion >= "27" // API 1.46
		if modern {
			createModernObjects(f, api)
		}
		f.Backup(saved)
		f.WantPrinted(leader, append([]string{"log", "state", "config"}, f.SnapshotFlags()...), "swarmdr-lease")

		_, err := api.NetworkRemove(f.Context(), "back", client.NetworkRemoveOptions{})
		f.Check(err)
		createSubnet(f, api, "squatter")
		f.WaitFor("the subnet is in use", func() bool {
			r, err := api.NetworkInspect(f.Context(), "squatter", client.NetworkInspectOptions{})
			return err == nil && len(r.Network.IPAM.Config) > 0
		})
		out, _, code := f.Try(leader, append([]string{"recover", "undelete", "--all-missing"}, f.SnapshotFlags()...)...)
		if code != 3 || !strings.Contains(out, "overlaps the network squatter") || strings.Contains(out, "swarmdr-lease") {
			t.Errorf("exit %d\n%s", code, out)
		}
		if modern {
			testModernObjects(f, leader)
		}

		f.Renew(f.Managers()...)
		flags := append(f.SnapshotFlags(), "--fenced", strings.Join(f.Others(saved), ","))
		f.BringBack(saved, flags, nil)
		if configs := f.On(saved, "log", "state", "config"); strings.Contains(configs, "swarmdr-") {
			t.Errorf("the lease came back:\n%s", configs)
		}
		again := append([]string{"recover", "plan", "--advertise-addr", f.Node(saved).Address.String()}, flags...)
		f.WantExit(3, "another manager already uses the new address", leader, again...)
	})
}

func createSubnet(f *e2e.Fixture, api *client.Client, name string) {
	f.Helper()
	ipam := &network.IPAM{Config: []network.IPAMConfig{{Subnet: netip.MustParsePrefix("10.77.0.0/24")}}}
	_, err := api.NetworkCreate(f.Context(), name, client.NetworkCreateOptions{Driver: "overlay", IPAM: ipam})
	f.Check(err)
}

// createModernObjects creates objects that Docker 20.10 does not support. The volume stays pending, as
// no plugin serves it.
func createModernObjects(f *e2e.Fixture, api *client.Client) {
	f.Helper()
	_, err := api.VolumeCreate(f.Context(), client.VolumeCreateOptions{Name: "data", Driver: "csi", ClusterVolumeSpec: &volume.ClusterVolumeSpec{
		AccessMode: &volume.AccessMode{Scope: volume.ScopeSingleNode, Sharing: volume.SharingNone, MountVolume: &volume.TypeMount{}},
	}})
	f.Check(err)
	for name, m := range map[string]mount.Mount{
		"db":    {Type: mount.TypeCluster, Source: "data", Target: "/data"},
		"cache": {Type: mount.TypeTmpfs, Target: "/tmp", TmpfsOptions: &mount.TmpfsOptions{Options: [][]string{{"exec"}}}},
	} {
		_, err := api.ServiceCreate(f.Context(), client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
			Annotations:  swarm.Annotations{Name: name},
			TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage, Mounts: []mount.Mount{m}}},
			Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64)}},
		}})
		f.Check(err)
	}
}

// testModernObjects removes those objects, and restores them into their own swarm and into a swarm of
// the installed Docker Engine.
func testModernObjects(f *e2e.Fixture, leader string) {
	api := f.Client(leader)
	for _, name := range []string{"db", "cache"} {
		_, err := api.ServiceRemove(f.Context(), name, client.ServiceRemoveOptions{})
		f.Check(err)
	}
	_, err := api.VolumeRemove(f.Context(), "data", client.VolumeRemoveOptions{Force: true})
	f.Check(err)
	undelete := append([]string{"recover", "undelete", "--unlock-key-file", f.Lab.UnlockKeyFile()}, f.SnapshotFlags()...)
	out, _, _ := f.Try(leader, slices.Concat(undelete, []string{"--all-missing"})...)
	if !strings.Contains(out, "needs the cluster volume data") || !strings.Contains(out, "the log does not contain its data") {
		f.Errorf("the cluster volume is not named:\n%s", out)
	}

	undelete = append(undelete, "--service", "cache", "--other-swarm", "-o", "json")
	for _, into := range []*e2e.Fixture{f, e2e.NewLoneFixture(f.T, lab.Options{Managers: 1})} {
		var plan e2e.Undeleted
		out := into.On("m1", undelete...)
		f.Decode(out, &plan)
		for range 2 { // the second run has nothing to change
			into.On("m1", slices.Concat(undelete, []string{"--confirm", plan.Token})...)
		}
		r, err := into.Client("m1").ServiceInspect(f.Context(), "cache", client.ServiceInspectOptions{})
		f.Check(err)
		kept := strings.Contains(fmt.Sprint(r.Service.Spec.TaskTemplate.ContainerSpec.Mounts[0].TmpfsOptions), "exec")
		if warned := strings.Contains(out, "TmpfsOptions.Options (needs API 1.46)"); kept == warned || into == f && !kept {
			f.Errorf("Docker %s: tmpfs options kept: %v, after the plan\n%s", into.Node("m1").EngineVersion, kept, out)
		}
	}
}

// TestDiscardedTail gives the survivor an entry that no majority has. The recovery drops it,
// and the lease that a backup had left before.
func TestDiscardedTail(t *testing.T) {
	e2e.OnOldestAndNewest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		leader := f.Leader()
		f.Shell(leader, "echo {} | docker config create swarmdr-lease -")
		acked := f.Secrets(leader, "acked", 3)
		f.Kill(f.Others(leader)...)
		f.Shell(leader, "echo x | timeout 10 docker secret create never -")
		f.WantPrinted(leader, []string{"log", "state", "all"}, "swarmdr-lease", "never")

		flags := []string{"--method", "force-new-cluster", "--discard-tail", "--fenced", strings.Join(f.Others(leader), ",")}
		f.RunRecovery(leader, f.Plan(leader, flags).Token, flags, nil)
		f.WantSecrets(leader, acked)
		if state := f.On(leader, "log", "state", "all"); strings.Contains(state, "swarmdr-lease") || strings.Contains(state, "never") {
			t.Errorf("the lease or the tail came back:\n%s", state)
		}
	})
}
