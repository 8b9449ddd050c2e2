package inventory

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// ImageItem is the image of a service for one platform, if no outside registry is known to have it.
type ImageItem struct {
	Service workload.Service
	// Platform is the platform of the nodes. It is empty if it is not known.
	Platform string
	// Found is the image on Node. It is nil if no node can supply it.
	Found *volumes.FoundImage
	Node  workload.Node
	// Backup is the newest one of this image, or nil. Replaced means that the service has a newer one of another image.
	Backup   *volumes.Backup
	Replaced bool
	// GoneOn names a node that no longer has the image of its running task, of which there is no backup. Found and
	// Backup then belong to the image that has taken its name.
	GoneOn string
	// pinning is set with GoneOn if a new task could start without its data. It is the remedy for that.
	pinning remedy.Remedy
	// FromRegistry means that the registry in the image's name is known to have had it.
	FromRegistry bool
}

// isInRegistry is true if an outside registry has confirmed the image when the service was deployed.
func (x *Inventory) isInRegistry(s workload.Service) bool {
	return s.Image == "" || (volumes.IsPinned(s.Image) && x.Model.Policy().NamesOutsideRegistry(s.Image))
}

// mayBeOutside reports whether only the operator can tell where the registry of an image is.
func (x *Inventory) mayBeOutside(image string) bool {
	host := (&url.URL{Host: workload.RegistryOf(image)}).Hostname()
	addr, _ := netip.ParseAddr(host) // a name is no loopback address
	isNode := slices.ContainsFunc(x.nodes, func(n workload.Node) bool { return strings.EqualFold(n.Hostname, host) || n.Addr == host })
	return host != "" && host != "localhost" && !addr.IsLoopback() && !isNode
}

// isFromRegistry reports whether the node has exchanged the image with the repository in a reference.
func isFromRegistry(f volumes.FoundImage, image string) bool {
	want, err := reference.ParseNormalizedNamed(image)
	return err == nil && slices.ContainsFunc(f.Repositories, func(repository string) bool {
		named, err := reference.ParseNormalizedNamed(repository)
		return err == nil && named.Name() == want.Name()
	})
}

// isAskedFor reports whether a node is a source of a service's image: it has a task, or may have one while none runs.
func (x *Inventory) isAskedFor(s workload.Service, nodeID string) bool {
	return slices.Contains(x.Model.NodesOf(s.Name), nodeID) || (!x.Model.HasRunningTask(s.Name) && x.Model.MayRun(s, nodeID))
}

// MaySupplyImage reports whether a service may get an image that a node has stored, even for another service.
func (x *Inventory) MaySupplyImage(s workload.Service, nodeID string) bool {
	isManager := slices.ContainsFunc(x.nodes, func(n workload.Node) bool { return n.ID == nodeID && n.Manager })
	return isManager || slices.Contains(x.Model.NodesOf(s.Name), nodeID) || x.Model.MayRun(s, nodeID)
}

// ImagesToFind returns the references of the images that a node must look for, by service ID.
func (x *Inventory) ImagesToFind(nodeID string) map[string]string {
	images := map[string]string{}
	for _, s := range x.Model.Services() {
		if !x.isInRegistry(s) && x.isAskedFor(s, nodeID) {
			images[s.ID] = s.Image
		}
	}
	return images
}

// SavesImage reports whether the image of a service gets backups if no outside registry has it. They continue after
// the policy was removed or damaged.
func (x *Inventory) SavesImage(s workload.Service) bool {
	policy := x.Model.Policy()
	continues := policy.Volumes == "" && len(x.imageRecords(s)) > 0
	return (policy.Volumes == workload.AllData || continues) && !policy.ExcludesImage(s.Image)
}

// report is what one node has of the image of a service.
type report struct {
	volumes.FoundImage
	node workload.Node
}

// Images returns an item for each platform that a service uses. found has the images on the nodes, by node ID.
func (x *Inventory) Images(found map[string][]volumes.FoundImage) (all []ImageItem) {
	for _, s := range x.Model.Services() {
		if x.isInRegistry(s) {
			continue
		}
		reports := x.reportsOf(s, found)
		for _, platform := range x.platformsOf(s, reports) {
			it := x.imageItem(s, platform, reports)
			if !it.FromRegistry || !x.Model.Policy().NamesOutsideRegistry(s.Image) {
				all = append(all, it)
			}
		}
	}
	return all
}

// LeaveImages removes from found the images that one of these hosts saves, which are managers without agents. Nodes may have
// different builds under one name, and each manager would replace the backup of the others. So the first with a task decides.
func (x *Inventory) LeaveImages(found map[string][]volumes.FoundImage, hostnames []string) {
	for _, other := range x.nodes {
		if !other.Manager || !other.Ready || !slices.Contains(hostnames, other.Name()) {
			continue
		}
		runsThere := map[string]bool{}
		for _, s := range x.Model.Services() {
			runsThere[s.ID] = slices.Contains(x.Model.NodesOf(s.Name), other.ID)
		}
		for _, n := range x.nodes {
			comesLater := !n.Manager || n.Name() > other.Name()
			if comesLater && n.Platform == other.Platform {
				found[n.ID] = slices.DeleteFunc(slices.Clone(found[n.ID]), func(f volumes.FoundImage) bool { return runsThere[f.ServiceID] })
			}
		}
	}
}

// reportsOf returns what the nodes have reported about the image of a service. It omits unrequested reports, and
// images for another platform unless they run by emulation.
func (x *Inventory) reportsOf(s workload.Service, found map[string][]volumes.FoundImage) (all []report) {
	for _, n := range x.nodes {
		for _, f := range found[n.ID] {
			if f.ServiceID != s.ID || !x.isAskedFor(s, n.ID) {
				continue
			}
			f.InUse = f.InUse && slices.Contains(x.Model.NodesOf(s.Name), n.ID)
			if f.InUse || (f.Fingerprint != "" && volumes.FitsPlatform(f.Platform, n.Platform.Name())) {
				all = append(all, report{f, n})
			}
		}
	}
	return all
}

// platformsOf returns the platforms of the nodes with tasks. For a stopped service, it returns the platforms of the
// nodes that have its image.
func (x *Inventory) platformsOf(s workload.Service, reports []report) (all []string) {
	for _, n := range x.nodes {
		if slices.Contains(x.Model.NodesOf(s.Name), n.ID) {
			all = append(all, n.Platform.Name())
		}
	}
	if len(all) == 0 {
		for _, r := range reports {
			all = append(all, r.node.Platform.Name())
		}
	}
	if len(all) == 0 {
		return []string{""}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (x *Inventory) pinningOf(s workload.Service) remedy.Remedy {
	for _, need := range x.Model.Needs() {
		if need.ID == s.ID && need.Has(workload.DataNotPinned) {
			return need.PinRemedy()
		}
	}
	return nil
}

func (x *Inventory) imageItem(s workload.Service, platform string, reports []report) ImageItem {
	it := ImageItem{Service: s, Platform: platform, Backup: x.ImageBackup(s, platform)}
	var best, gone *report
	for _, r := range reports {
		switch {
		case !volumes.FitsPlatform(r.node.Platform.Name(), platform):
			continue
		case r.Fingerprint == "":
			gone = &r
		case best == nil || it.rank(r) > it.rank(*best):
			best = &r
		}
	}
	if gone != nil && (best == nil || !best.InUse) {
		if b := it.Backup; b != nil && !b.Damaged && (b.Image.ID == gone.ID || volumes.IsPinned(s.Image)) {
			best = nil
		} else {
			it.GoneOn = gone.node.Name()
			it.pinning = x.pinningOf(s)
		}
	}
	it.FromRegistry = volumes.IsPinned(s.Image)
	if best != nil {
		it.Found = &best.FoundImage
		it.Node = best.node
		it.FromRegistry = it.FromRegistry || isFromRegistry(best.FoundImage, s.Image)
		if !it.isStored(*best) {
			it.Backup = nil
		}
	}
	if it.Backup != nil {
		it.Replaced = slices.ContainsFunc(x.imageRecords(s), func(b *volumes.Backup) bool { return b.ReplacesImage(it.Backup) })
	}
	return it
}

func (it ImageItem) isStored(r report) bool {
	return it.Backup != nil && volumes.IsSameImage(it.Backup.Image.Fingerprint, r.Fingerprint)
}

// rank prefers an image that runs, then one that no registry has, then the one in the backup, and then a manager's,
// because other nodes will load it.
func (it ImageItem) rank(r report) (rank int) {
	for _, counts := range []bool{r.InUse, !isFromRegistry(r.FoundImage, it.Service.Image), it.isStored(r), r.node.Manager} {
		rank *= 2
		if counts {
			rank++
		}
	}
	return rank
}
