package status

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// reported is the last report of warnings, without those that have ended since.
type reported struct {
	At       time.Time `json:"at"`
	Warnings []string  `json:"warnings"`
}

// IsRepetition reports whether s has only warnings, and an earlier call has let all of them pass within the interval. It keeps its
// record in the state directory. If that fails, nothing is a repetition.
func (s Summary) IsRepetition(stateDir string, interval time.Duration) bool {
	path := filepath.Join(stateDir, "reported.json")
	last, _ := durable.ReadJSON[reported](path, "reported warnings") // a damaged record is replaced
	now := reported{s.At, s.warningKeys()}
	isRepetition := s.Status == quorum.StatusWarning && last != nil && last.covers(now, interval)
	if isRepetition {
		now.At = last.At
	}

	if err := durable.WriteJSON(path, now); err != nil {
		slog.Info("cannot record the reported warnings", "err", err)
		return false
	}
	return isRepetition
}

func (r reported) covers(now reported, interval time.Duration) bool {
	if age := now.At.Sub(r.At); age < 0 || age >= interval {
		return false
	}
	return !slices.ContainsFunc(now.Warnings, func(key string) bool { return !slices.Contains(r.Warnings, key) })
}

// warningKeys has each aspect of each warning, as the agents' messages do. A finding about the whole swarm also gets worse with each
// further service that is not protected.
func (s Summary) warningKeys() (keys []string) {
	for _, f := range s.Problems {
		for _, aspect := range f.Aspects() {
			if f.Status != quorum.StatusOK {
				keys = append(keys, fmt.Sprintf("%s %s %s latent=%t", f.Code, f.Subject, aspect, f.IsLatent))
			}
		}
	}
	if len(keys) == 0 && len(s.Causes) == 0 {
		return nil
	}
	for _, c := range s.Causes {
		keys = append(keys, "cause "+c.Code)
	}
	for _, service := range health.ServicesIn(s.Protection, health.Unprotected) {
		if !slices.Contains(s.Queued(), service) {
			keys = append(keys, "service "+service)
		}
	}
	return keys
}
