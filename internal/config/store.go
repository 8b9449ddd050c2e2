package config

import (
	"fmt"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Store is a destination for snapshots. In the file it is a URL, or a map with a URL and options.
type Store struct {
	// URL is file:///DIRECTORY, s3://BUCKET/PREFIX or https://HOST/BUCKET/PREFIX. The
	// fields below apply only to buckets.
	URL string `yaml:"url" example:"s3://swarm-backups/prod"`
	// Endpoint is HOST[:PORT] or a URL; default: AWS_ENDPOINT_URL, then AWS.
	Endpoint string `yaml:"endpoint" example:"minio.example.net:9000"`
	// Region defaults to the one that the server reports.
	Region string `yaml:"region" example:"eu-central-1"`
	// PathStyle is auto, on or off.
	PathStyle string `yaml:"path_style" example:"auto"`
	// CAFile holds PEM certificates to trust in addition to the system's.
	CAFile string `yaml:"ca_file" example:"/etc/swarmdr/ca.pem"`
	// Proxy is a URL; default: the usual environment variables.
	Proxy string `yaml:"proxy" example:"http://proxy.example.net:3128"`
	// CredentialsFile holds AWS profiles or AWS_ACCESS_KEY_ID= lines. Use credential:NAME
	// for a systemd credential. The defaults are the environment, ~/.aws/credentials and
	// the machine's role.
	CredentialsFile string `yaml:"credentials_file" example:"/etc/swarmdr/aws"`
	// Profile is the section of CredentialsFile.
	Profile string `yaml:"profile" example:"default"`
	// SSE selects server-side encryption, s3 or kms, on top of swarmdr's own encryption.
	SSE string `yaml:"sse" example:"kms"`
	// KMSKey is the key that the server uses with kms.
	KMSKey string `yaml:"kms_key" example:"alias/swarm-backups"`
	// StorageClass is the storage class, as the server names it. If it bills a minimum size
	// or duration, small deltas and objects below 128 KiB go to STANDARD.
	StorageClass string `yaml:"storage_class" example:"STANDARD_IA"`
	// LockMode is governance or compliance; new objects are locked for LockFor.
	LockMode string `yaml:"lock_mode" example:"compliance"`
	// LockFor is how long new objects cannot be removed. It does not lock the data of
	// volumes, which only the bucket's versioning protects.
	LockFor Duration `yaml:"lock_for" example:"30d"`
	// UploadLimit is a size per second; 0 means no limit.
	UploadLimit Size `yaml:"upload_limit" example:"10MiB"`
	// DownloadLimit is a size per second; 0 means no limit.
	DownloadLimit Size `yaml:"download_limit" example:"10MiB"`
	// Checksum is sha256, which is sent where the server accepts it, or none.
	Checksum string `yaml:"checksum" example:"sha256"`
	// PartSize is the size of each part of a multipart upload.
	PartSize Size `yaml:"part_size" example:"16MiB"`
}

// IsBucket reports whether the store is not a directory.
func (s Store) IsBucket() bool { return !strings.HasPrefix(strings.ToLower(s.URL), "file:") }

// UnmarshalYAML accepts a bare URL or a map.
func (s *Store) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		return n.Decode(&s.URL)
	}
	type plain Store
	if err := n.Decode((*plain)(s)); err != nil {
		return err
	}
	if s.URL == "" {
		return atLine(n, "the store has no url")
	}
	return nil
}

// atLine returns an error of the type that the decoder collects.
func atLine(n *yaml.Node, format string, args ...any) error {
	return &yaml.TypeError{Errors: []string{fmt.Sprintf("line %d: ", n.Line) + fmt.Sprintf(format, args...)}}
}

// Spool keeps snapshots on this machine until every store has them.
type Spool struct {
	// Dir is created when needed; default: spool below the state directory.
	Dir string `yaml:"dir" example:"/var/lib/swarmdr/spool"`
	// Max is the size at which the spool drops its oldest snapshots; 0 turns the spool off.
	// A larger snapshot goes straight to a store.
	Max Size `yaml:"max"`
}

// Retention sets how many snapshots to keep for each manager.
type Retention struct {
	// Last keeps this many of the newest snapshots.
	Last int `yaml:"last" example:"12"`
	// Hourly keeps the newest snapshot of each hour, for this many hours that have one.
	Hourly int `yaml:"hourly" example:"48"`
	// Daily is the same for days.
	Daily int `yaml:"daily" example:"30"`
	// Weekly is the same for ISO weeks.
	Weekly int `yaml:"weekly" example:"12"`
	// Monthly is the same for months.
	Monthly int `yaml:"monthly" example:"12"`
	// Yearly is the same for years.
	Yearly int `yaml:"yearly" example:"3"`
	// Within keeps every snapshot that is at most this much older than the newest verified
	// one.
	Within Duration `yaml:"within" example:"36h"`
}

// maxQuantity limits the length of a size or a duration, because parsing takes more than linear time.
const maxQuantity = 200

// Size is a number of bytes. See units.ParseSize for its forms in the file.
type Size int64

// UnmarshalYAML implements yaml.Unmarshaler.
func (s *Size) UnmarshalYAML(n *yaml.Node) error {
	if len(n.Value) > maxQuantity {
		return atLine(n, "the size has more than %d characters", maxQuantity)
	}
	size, err := units.ParseSize(n.Value)
	if err != nil {
		return atLine(n, "%v", err)
	}
	*s = Size(size)
	return nil
}

// Duration is a time span. See units.ParseDuration for its forms in the file.
type Duration time.Duration

// String returns a format that every release reads.
func (d Duration) String() string { return units.Duration(time.Duration(d)) }

// UnmarshalYAML implements yaml.Unmarshaler.
func (d *Duration) UnmarshalYAML(n *yaml.Node) error {
	if len(n.Value) > maxQuantity {
		return atLine(n, "the duration has more than %d characters", maxQuantity)
	}
	span, err := units.ParseDuration(n.Value)
	if err != nil {
		return atLine(n, "%v", err)
	}
	*d = Duration(span)
	return nil
}
