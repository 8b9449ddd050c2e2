package imagearchive

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Config is the part of an image's configuration that each Docker Engine reports, with either image store.
type Config struct {
	Created      time.Time `json:"created,omitzero"`
	OS           string    `json:"os"`
	Architecture string    `json:"architecture"`
	Variant      string    `json:"variant,omitempty"`
	Settings     Settings  `json:"config"`
	RootFS       RootFS    `json:"rootfs"`
}

// RootFS has the digests of the uncompressed layers.
type RootFS struct {
	Type   string   `json:"type"`
	Layers []string `json:"diff_ids"`
}

// Settings are the defaults of a container. The tags make a missing value equal to an empty one.
type Settings struct {
	User         string              `json:",omitempty"`
	ExposedPorts map[string]struct{} `json:",omitempty"`
	Env          []string            `json:",omitempty"`
	Entrypoint   []string            `json:",omitempty"`
	Cmd          []string            `json:",omitempty"`
	Volumes      map[string]struct{} `json:",omitempty"`
	WorkingDir   string              `json:",omitempty"`
	Labels       map[string]string   `json:",omitempty"`
	StopSignal   string              `json:",omitempty"`
	OnBuild      []string            `json:",omitempty"`
	Shell        []string            `json:",omitempty"`
	Healthcheck  Healthcheck
}

// Healthcheck lacks StartInterval, which Docker Engine does not report before version 25.
type Healthcheck struct {
	Test                           []string `json:",omitempty"`
	Interval, Timeout, StartPeriod time.Duration
	Retries                        int
}

// Fingerprint identifies the layers, the settings and the platform of an image. Unlike an ID, it is the same in both
// image stores. It begins with the fingerprint of release ad237dbe, which covers fewer settings.
func (c Config) Fingerprint() string {
	s := c.Settings
	earlier := fmt.Appendf(nil, "%q %d%q %q %q %q %q", c.RootFS.Layers, c.Created.Unix(), s.Env, s.Entrypoint, s.Cmd, s.User, s.WorkingDir)

	c.Created = c.Created.UTC()
	c.OS = cmp.Or(c.OS, "linux")
	c.RootFS = RootFS{Layers: append([]string{}, c.RootFS.Layers...)}
	c.Settings.ExposedPorts = map[string]struct{}{}
	for port := range s.ExposedPorts {
		c.Settings.ExposedPorts[strings.TrimSuffix(strings.ToLower(port), "/tcp")] = struct{}{}
	}
	whole, _ := json.Marshal(c) // its time was parsed from the same format
	return fmt.Sprintf("%.12x%.20x", sha256.Sum256(earlier), sha256.Sum256(whole))
}
