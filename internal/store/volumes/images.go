package volumes

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Image is the image of a service.
type Image struct {
	// Name is the reference in the service's spec. Fingerprint is as in engine.Image, and may be empty if Name has a digest.
	Name        string `json:"name"`
	Fingerprint string `json:"fingerprint,omitempty"`
	// Recipients is a digest of those that can decrypt the backup of an image.
	Recipients string `json:"recipients,omitempty"`
}

// IsPinned reports whether an image's reference has a digest.
func IsPinned(image string) bool { return strings.Contains(image, "sha256:") }

// ImageCaution returns a sentence if a restore of b may start another image than the one that wrote the data. image is
// the reference in the service's spec now. fingerprint belongs to the image that the node has or gets, if that is known.
func (b *Backup) ImageCaution(image, fingerprint string) string {
	const risk = "Another version may be unable to read the data."
	switch wrote := b.Image; {
	case wrote == nil || b.Method == workload.Save:
	case fingerprint != "" && fingerprint == wrote.Fingerprint:
	case wrote.Name != image:
		return fmt.Sprintf("The image %s wrote this data, but the service now has the image %s. %s", wrote.Name, image, risk)
	case IsPinned(image):
	case fingerprint != "" && wrote.Fingerprint != "":
		return fmt.Sprintf("The name %s now stands for another image than the one that wrote this data. %s", image, risk)
	case slices.ContainsFunc(b.Parts, func(p Part) bool { return p.Database != "" && p.HasFiles() }):
		return fmt.Sprintf("The image %s has no digest, so the node may pull another one than wrote this database. %s", image, risk)
	}
	return ""
}

// FoundImage is the image of a service on one node. See engine.Image for most fields.
type FoundImage struct {
	ServiceID    string   `json:"service_id"`
	ID           string   `json:"id"`
	Fingerprint  string   `json:"fingerprint"`
	Size         int64    `json:"size"`
	Repositories []string `json:"repositories,omitempty"`
	// InUse means that a task runs it.
	InUse bool `json:"in_use,omitempty"`
}

// ImageItem is an image that no outside registry is known to have.
type ImageItem struct {
	Service workload.Service
	// Found is the image on Node. It is nil if no node has reported it.
	Found *FoundImage
	Node  workload.Node
	// Backup is the newest one of this image, or nil.
	Backup *Backup
}

// outsideRepository returns the repository of an image, or "" if its registry is on a node.
func (x *Inventory) outsideRepository(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil || strings.HasPrefix(image, "sha256:") {
		return ""
	}
	host := (&url.URL{Host: reference.Domain(named)}).Hostname()
	addr, _ := netip.ParseAddr(host) // a name is no loopback address
	if host == "localhost" || addr.IsLoopback() || slices.ContainsFunc(x.nodes, func(n workload.Node) bool { return n.Hostname == host || n.Addr == host }) {
		return ""
	}
	return named.Name()
}

// isInRegistry is true if an outside registry has confirmed the image when the service was deployed.
func (x *Inventory) isInRegistry(s workload.Service) bool {
	return s.Image == "" || IsPinned(s.Image) && x.outsideRepository(s.Image) != ""
}

// ImagesToFind returns the references of the images that a node must look for, by service ID.
func (x *Inventory) ImagesToFind(nodeID string) map[string]string {
	images := map[string]string{}
	for _, s := range x.Model.Services() {
		if x.isInRegistry(s) {
			continue
		}
		if nodes := x.Model.NodesOf(s.Name); len(nodes) == 0 || slices.Contains(nodes, nodeID) {
			images[s.ID] = s.Image
		}
	}
	return images
}

// ImageBackup returns the newest backup of the image in a service's spec, or nil.
func (x *Inventory) ImageBackup(s workload.Service) *Backup {
	for _, b := range x.newest[workload.ImageOf(s.Name).String()] {
		if b.Image != nil && b.Image.Name == s.Image {
			return b
		}
	}
	return nil
}

// Images takes what the nodes have found, by node ID.
func (x *Inventory) Images(found map[string][]FoundImage) (all []ImageItem) {
	for _, s := range x.Model.Services() {
		if x.isInRegistry(s) {
			continue
		}
		it := ImageItem{Service: s, Backup: x.ImageBackup(s)}
		for _, n := range x.nodes {
			for _, f := range found[n.ID] {
				if f.ServiceID == s.ID && (it.Found == nil || it.rank(f, n) > it.rank(*it.Found, it.Node)) {
					it.Found, it.Node = &f, n
				}
			}
		}
		isOutside := func(repository string) bool {
			name := x.outsideRepository(repository)
			return name != "" && name == x.outsideRepository(s.Image)
		}
		if it.Found != nil && it.Backup != nil && it.Found.Fingerprint != it.Backup.Image.Fingerprint {
			it.Backup = nil
		}
		if it.Found == nil || !slices.ContainsFunc(it.Found.Repositories, isOutside) {
			all = append(all, it)
		}
	}
	return all
}

// rank prefers an image that runs, then the one in the backup, and then a manager's, because other nodes will load it.
func (it ImageItem) rank(f FoundImage, n workload.Node) (rank int) {
	for _, counts := range []bool{f.InUse, it.Backup != nil && it.Backup.Image.Fingerprint == f.Fingerprint, n.Manager} {
		rank *= 2
		if counts {
			rank++
		}
	}
	return rank
}
