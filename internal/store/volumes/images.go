package volumes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Image is the image of a service.
type Image struct {
	// Name is the reference in the service's spec. Fingerprint identifies the contents of the image.
	// It may be empty if Name has a digest.
	Name        string `json:"name"`
	Fingerprint string `json:"fingerprint,omitempty"`

	// The other fields are set only in the backup of an image. Recipients is a digest of those that can decrypt it.
	Recipients string `json:"recipients,omitempty"`
	// ID is the one that the image had on its node, and Platform is that node's.
	ID       string `json:"id,omitempty"`
	Platform string `json:"platform,omitempty"`
	// Checked means that the archive had the configuration and all layers. Release ad237dbe did not check that.
	Checked bool `json:"checked,omitempty"`
}

// FoundImage is the image of a service on one node. Size is in bytes, and Repositories are those that the
// image is known to have been pulled from or pushed to.
type FoundImage struct {
	ServiceID string `json:"service_id"`
	ID        string `json:"id"`
	// Fingerprint is empty if a task runs the image, but Docker no longer has it.
	Fingerprint    string   `json:"fingerprint"`
	Platform       string   `json:"platform,omitempty"`
	Size           int64    `json:"size"`
	Repositories   []string `json:"repositories,omitempty"`
	HasHealthCheck bool     `json:"health_check,omitempty"`
	// InUse means that a task runs it.
	InUse bool `json:"in_use,omitempty"`
}

// IsSameImage compares two fingerprints. Release ad237dbe wrote only a prefix of the current fingerprint.
func IsSameImage(a, b string) bool {
	const earlierLength = 24
	if len(a) > len(b) {
		a, b = b, a
	}
	return a != "" && (a == b || (len(a) == earlierLength && strings.HasPrefix(b, a)))
}

// CheckedFingerprint returns the fingerprint that the archive in the backup of an image must have, or "".
func (b *Backup) CheckedFingerprint() string {
	if b.Image == nil || !b.Image.Checked {
		return ""
	}
	return b.Image.Fingerprint
}

// FitsPlatform reports whether two platforms are the same, or one of them is not known.
func FitsPlatform(a, b string) bool { return a == b || a == "" || b == "" }

// ReplacesImage reports whether b is a newer backup of the same service's image for the same platform.
func (b *Backup) ReplacesImage(old *Backup) bool {
	return b.Service == old.Service && b.Started.After(old.Started) && b.Image != nil && FitsPlatform(b.Image.Platform, old.Image.Platform)
}

// IsPinned reports whether an image's reference has a digest.
func IsPinned(image string) bool { return strings.Contains(image, "sha256:") }

// ImageCaution returns a sentence if a restore of b may start another image than the one that wrote the data. image is
// the reference in the service's spec now, or empty for a volume without a service. fingerprint belongs to the image that
// the node has or gets, if that is known.
func (b *Backup) ImageCaution(image, fingerprint string) string {
	const risk = "Another version may be unable to read the data."
	wrote := b.Image
	switch {
	case wrote == nil || image == "" || b.Method == workload.Save:
	case IsSameImage(fingerprint, wrote.Fingerprint):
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

// ImagesNamed returns the newest backups of a service's image with this reference, even if newer ones have replaced
// them. An image is saved after its deployment, so a platform without a backup by that time gets a later one.
func (x *Index) ImagesNamed(ctx context.Context, service, image string, by time.Time) (all []*Backup, err error) {
	limits := []time.Time{time.Now().Add(maxClockSkew)}
	if !by.IsZero() {
		limits = slices.Insert(limits, 0, by)
	}
	for _, limit := range limits {
		earlier := slices.Clone(all)
		found, err := x.load(ctx, workload.ImageOf(service).String(), true, func(b *Backup) bool {
			return b.Image != nil && b.Image.Name == image && !b.Finished.After(limit) && x.Includes(b)
		})
		if err != nil {
			return nil, err
		}
		for _, b := range found {
			if !slices.ContainsFunc(earlier, func(other *Backup) bool { return FitsPlatform(other.Image.Platform, b.Image.Platform) }) {
				all = append(all, b)
			}
		}
	}
	return all, nil
}
