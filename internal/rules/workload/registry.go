package workload

import (
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"
)

// wellKnownRegistries are patterns for the public and cloud registries, which no swarm can host.
var wellKnownRegistries = []string{
	"docker.io", "*.docker.io", "dhi.io", "ghcr.io", "docker.pkg.github.com", "quay.io", "registry.gitlab.com", "codeberg.org",
	"gcr.io", "*.gcr.io", "*.pkg.dev", "registry.k8s.io",
	"public.ecr.aws", "*.dkr.ecr.*.amazonaws.com", "*.dkr.ecr.*.amazonaws.com.cn", "*.dkr.ecr-fips.*.amazonaws.com", "*.dkr-ecr.*.on.aws",
	"*.azurecr.io", "*.azurecr.cn", "*.azurecr.us", "mcr.microsoft.com",
	"registry.digitalocean.com", "icr.io", "*.icr.io", "*.ocir.io", "container-registry.oracle.com", "rg.*.scw.cloud",
	"*.container-registry.ovh.net", "registry.*.aliyuncs.com", "*.cr.aliyuncs.com", "*.jfrog.io",
	"registry.access.redhat.com", "registry.redhat.io", "registry.fedoraproject.org", "registry.suse.com", "registry.opensuse.org",
	"docker.elastic.co", "lscr.io", "cgr.dev", "nvcr.io",
}

// RegistryOf returns the host and the port of an image's registry, in lower case. It returns "" for an image's ID.
func RegistryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil || strings.HasPrefix(image, "sha256:") {
		return ""
	}
	return strings.ToLower(reference.Domain(named))
}

// RegistryRule returns the exclusion that declares the registry of an image to be outside the swarm.
func RegistryRule(image string) string { return "registry:" + RegistryOf(image) }

// ExcludesRegistry reports whether the policy has the RegistryRule of an image.
func (p Policy) ExcludesRegistry(image string) bool {
	return slices.Contains(p.Exclude, RegistryRule(image))
}

// NamesOutsideRegistry reports whether the registry of an image is well known or declared. A name does not prove
// that the registry has the image.
func (p Policy) NamesOutsideRegistry(image string) bool {
	registry := RegistryOf(image)
	return p.ExcludesRegistry(image) || slices.ContainsFunc(wellKnownRegistries, func(pattern string) bool {
		matches, _ := path.Match(pattern, registry) // the patterns are valid
		return matches
	})
}
