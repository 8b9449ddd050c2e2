package volumes

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// imageNeeds returns the needs by the name of the service. An image that is available elsewhere has none.
func (x *Inventory) imageNeeds(e Evidence) map[string][]Need {
	found := map[string][]FoundImage{}
	for _, n := range e.Nodes {
		found[n.ID] = n.Images
	}
	all := map[string][]Need{}
	for _, it := range x.Images(found) {
		n := x.imageNeed(it, e)
		n.Subject = workload.ImageOf(it.Service.Name)
		all[it.Service.Name] = append(all[it.Service.Name], n)
	}
	return all
}

func (x *Inventory) imageNeed(it ImageItem, e Evidence) Need {
	name, image, policy := it.Service.Name, it.Service.Image, x.Model.Policy()
	silent := slices.IndexFunc(e.Nodes, func(n NodeReport) bool { return n.Err != nil && slices.Contains(x.Model.NodesOf(name), n.ID) })
	lacking := Need{Reason: "its image " + image + " has no backup, and no outside registry is known to have it"}
	lacking.Finding.Code = quorum.CodeNoImageBackup
	switch {
	case it.Backup != nil && !it.Backup.Damaged:
		return Need{State: Protected, Usable: true}
	case policy.ExcludesImage(image):
		return Need{State: Excluded, Reason: "its image is excluded, or is backed up in another way"}
	case e.StoreFailed:
		return Need{State: NotKnown, Reason: storeFailed}
	case it.Found == nil && silent < 0:
		return Need{State: NotKnown, Reason: "no node has reported its image " + image}
	case policy.Volumes != workload.AllData:
		lacking.Finding.Summary = "the image of %s has no backup, and no outside registry is known to have it. " + RequestAllRemedy
	case silent >= 0:
		n := e.Nodes[silent]
		lacking.Due = true
		lacking.Finding.Text = fmt.Sprintf("the image %s of service %s may exist only on %s, which cannot back it up: %v%s", image, name, n.Name(), n.Err, n.Remedy())
	default:
		lacking.Due = true
		lacking.Finding.Text = fmt.Sprintf("the image %s of service %s has no backup, and no outside registry is known to have it. Run `swarmdr volume backup %[2]s`", image, name)
	}
	return lacking
}
