package undelete

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// subnetTaken returns a reason if an existing network uses one of the requested subnets. dockerd would
// create the network but never give a task an address in it.
func (d *decision) subnetTaken(v api.StoreObject) string {
	n, ok := v.(*api.Network)
	if !ok || n.Spec.IPAM == nil {
		return ""
	}
	for _, c := range n.Spec.IPAM.Configs {
		subnet, err := netip.ParsePrefix(c.Subnet)
		if err != nil { // no subnet was requested
			continue
		}
		for _, existing := range d.existing[raftlog.KindNetwork] {
			for _, taken := range existing.Subnets {
				if taken.Overlaps(subnet) {
					return fmt.Sprintf("its subnet %s overlaps the network %s (%s)", subnet, existing.Name, taken)
				}
			}
		}
	}
	return ""
}

// volumeMissing returns a reason if the service mounts a cluster volume that the swarm does not have.
// The log does not contain the volume's data, so the volume is not created.
func (d *decision) volumeMissing(spec *api.ServiceSpec) string {
	c := spec.Task.GetContainer()
	if c == nil {
		return ""
	}
	for _, m := range c.Mounts {
		inGroup := strings.HasPrefix(m.Source, "group:")
		if m.Type == api.MountTypeCluster && !inGroup && !d.existsInTarget(raftlog.KindVolume, m.Source) && d.targetID(raftlog.KindVolume, m.Source) == "" {
			return fmt.Sprintf("it needs the cluster volume %s. Create the volume first", m.Source)
		}
	}
	return ""
}

// omittedVolumes returns the missing cluster volumes of the selection, so that the plan
// names them.
func (d *decision) omittedVolumes() []Item {
	var all []Item
	for _, o := range d.o.State.OfKind(raftlog.KindVolume) {
		selected := d.o.Select.AllMissing || slices.Contains(d.o.Select.Stacks, o.Label(stackLabel))
		if selected && d.targetID(o.Kind, o.Name) == "" {
			all = append(all, Item{
				Kind: o.Kind, Name: o.Name, OldID: o.ID, Fate: FateOmitted,
				Why: "the log does not contain its data. Create the volume with `docker volume create --type`",
			})
		}
	}
	return all
}
