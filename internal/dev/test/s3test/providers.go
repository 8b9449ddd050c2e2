package s3test

import (
	"maps"
	"net/http"
	"slices"
)

// reaction is what a server does with a header: it supports it, ignores it, or answers with
// this HTTP status.
type reaction int

const (
	supports reaction = 0
	ignores  reaction = http.StatusOK
)

// provider lists where a server departs from S3. docs/buckets.md has the sources.
type provider struct {
	putCondition, completeCondition reaction // to If-None-Match
	putChecksum, partChecksum       reaction // to x-amz-checksum-sha256
	checksumMode                    reaction // to x-amz-checksum-mode on a read

	bareComposite bool   // the checksum of an object in parts lacks "-N"
	noVersions    bool   // 501 to requests about versions
	region        string // requests must be signed for it
	redirects     bool   // GetBucketLocation is denied, and a wrong region gets 301
}

var providers = map[string]provider{
	"aws":         {region: "eu-central-1", redirects: true},
	"b2":          {putCondition: 501, completeCondition: 501},
	"b2-2024":     {putCondition: 501, completeCondition: 501, putChecksum: 400, partChecksum: 400, checksumMode: 400},
	"ceph":        {completeCondition: ignores, putChecksum: ignores, partChecksum: ignores},
	"garage":      {putCondition: ignores, completeCondition: ignores, bareComposite: true, noVersions: true, region: "garage"},
	"google":      {putCondition: ignores, completeCondition: ignores, putChecksum: ignores, partChecksum: 403},
	"hetzner":     {putCondition: 412, completeCondition: 412}, // with versioning; the response is undocumented, so assume the worst
	"ovh":         {},
	"r2":          {partChecksum: 501, noVersions: true},
	"scaleway":    {},
	"seaweedfs":   {partChecksum: ignores},
	"spaces":      {},
	"storagegrid": {putCondition: 501, completeCondition: 501},
	"wasabi":      {},
}

// Providers returns the names that Imitate accepts, sorted.
func Providers() []string { return slices.Sorted(maps.Keys(providers)) }
