package drill

import (
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// FormatVersion is the version of the reports that this package writes.
const FormatVersion = 1

// The values of Report.Kind.
const (
	WithKit      = "kit"
	WithIdentity = "identity"
)

// Report is the result of a drill. It contains no secrets.
type Report struct {
	Format int    `json:"format"`
	Tool   string `json:"tool"`
	// Host is the name of the machine that ran the drill.
	Host  string    `json:"host"`
	Begun time.Time `json:"begun"`
	Ended time.Time `json:"ended"`

	// OK means that the snapshot was recovered with all its objects, and that no service has failed. Otherwise Error explains why not.
	OK    bool   `json:"ok"`
	Error string `json:"error,omitempty"`

	// Untested means that the only error is that services could not be started here, as for lack of an image.
	Untested bool `json:"untested,omitempty"`

	// Kind is WithKit or WithIdentity. It is empty in the reports of older versions.
	Kind string `json:"kind,omitempty"`
	// ReliedOn lists what a successful drill has used besides the kit or the identity. Caution is
	// set if that includes the unlock key of Host.
	ReliedOn []string `json:"relied_on,omitempty"`
	Caution  string   `json:"caution,omitempty"`

	// Store is the snapshot's store, without credentials.
	Store    string            `json:"store,omitempty"`
	Snapshot snapshot.Name     `json:"snapshot,omitempty"`
	Created  time.Time         `json:"created,omitzero"`
	SHA256   string            `json:"sealed_sha256,omitempty"`
	SignedBy string            `json:"signed_by,omitempty"`
	Hostname string            `json:"hostname,omitempty"`
	Contents snapshot.Contents `json:"contents,omitzero"`
	// Timeline is the ID of the snapshot's timeline. It is empty for the initial timeline.
	Timeline string `json:"timeline,omitempty"`
	// Replayed is nil if the snapshot was recovered as it was taken.
	Replayed *snapshot.Replayed `json:"replayed,omitempty"`

	// Engine is the Docker Engine version of the drill, and SnapshotEngine is the manager's version.
	Engine         string `json:"engine,omitempty"`
	SnapshotEngine string `json:"snapshot_engine,omitempty"`
	Method         string `json:"method,omitempty"`

	Phases []Phase `json:"phases"`
	// RecoveryMS is how long a real recovery would take: all phases except those
	// that only a drill has.
	RecoveryMS int64 `json:"recovery_ms"`
	// Compared has the results by kind of object.
	Compared map[string]Compared `json:"compared,omitempty"`
	Closed   *Closed             `json:"closed,omitempty"`
	// Services describes the services in the snapshot. It is nil if the drill failed before the
	// comparison, and in the reports of older versions.
	Services *workload.Summary `json:"services,omitempty"`
	// Volumes are the backups of the services' data that the drill has restored, if requested.
	Volumes []volumerestore.Verified `json:"volumes,omitempty"`
	// Started has the result for each service that a drill with ServiceOptions has selected. History has the last results
	// of this and earlier drills.
	Started []ServiceResult       `json:"started,omitempty"`
	History []health.ServiceDrill `json:"history,omitempty"`
	// BackedUp names the services that request a backup of their data.
	BackedUp []string `json:"backed_up,omitempty"`
	// AtRisk has the services that the backups do not protect, if the drill has read the backups of volumes.
	AtRisk []inventory.Verdict `json:"at_risk,omitempty"`
	// NotCovered describes what a successful drill has not tested.
	NotCovered []string `json:"not_covered,omitempty"`

	// verdicts become AtRisk once History is known.
	verdicts []inventory.Verdict
}

// Phase is a part of a drill.
type Phase struct {
	Name string `json:"name"`
	Text string `json:"text"`
	MS   int64  `json:"ms"`
	// Drill means that a real recovery does not have this phase.
	Drill bool   `json:"drill,omitempty"`
	Error string `json:"error,omitempty"`
}

// Compared counts the snapshot's objects of one kind. Same are identical in the recovered swarm, and
// Newer were written again since. Lost lists the objects that are missing, older or different.
type Compared struct {
	Snapshot int      `json:"snapshot"`
	Same     int      `json:"same"`
	Newer    int      `json:"newer"`
	Lost     []string `json:"lost,omitempty"`
}

// Closed describes the drill's sandbox while its dockerd ran.
type Closed struct {
	Links     []string `json:"links"`
	Addresses []string `json:"addresses"`
	// Routes are routes to the outside.
	Routes []string `json:"routes"`
	// Containers counts the containers that dockerd has, or that its containerd ever had.
	Containers int `json:"containers"`
}

func (r *Report) phase(name, text string, drill bool, took time.Duration, err error) {
	p := Phase{Name: name, Text: text, MS: took.Milliseconds(), Drill: drill}
	if err != nil {
		p.Error = err.Error()
	}
	r.Phases = append(r.Phases, p)
	if !drill {
		r.RecoveryMS += p.MS
	}
}

func (r *Report) end(err error) {
	r.Ended, r.OK = time.Now().UTC(), err == nil
	if err != nil {
		r.Error = err.Error()
	}
	r.Untested = r.Untested && errors.Is(err, ErrNotTested) && !errors.Is(err, ErrNotIsolated)
}

// Took returns how long the whole drill took.
func (r *Report) Took() time.Duration { return r.Ended.Sub(r.Begun) }

// Recovery returns how long a real recovery would take.
func (r *Report) Recovery() time.Duration { return time.Duration(r.RecoveryMS) * time.Millisecond }
