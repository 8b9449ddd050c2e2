package replacement

import (
	"slices"
	"time"
)

const (
	// minSilence leaves out elections and restarts.
	minSilence  = time.Minute
	maxSilences = 32
	// longCutOff tells a swarm that is cut off from a store that fails briefly.
	longCutOff = 5 * time.Minute
	// SuspectPeriod is how long after a silence the first backup of a recovery may still appear in a store.
	SuspectPeriod = 7 * 24 * time.Hour
)

// Presence records when a host was part of a working swarm: from Since until Seen, except in its silences.
// The zero value knows nothing. The methods return changed copies.
type Presence struct {
	Since    time.Time `json:"since,omitzero"`
	Seen     time.Time `json:"seen,omitzero"`
	Silences []Silence `json:"silences,omitempty"`
}

// Silence is a period in which a host was down, had no leader, or reached no store.
type Silence struct {
	From time.Time `json:"from"`
	// To is zero while it lasts.
	To time.Time `json:"to,omitzero"`
	// IsCutOff means that it began while the swarm was running.
	IsCutOff bool `json:"cut_off,omitempty"`
}

func (s Silence) contains(at time.Time) bool {
	return at.After(s.From) && (s.To.IsZero() || at.Before(s.To))
}

// IsSilent reports whether the last silence lasts.
func (p Presence) IsSilent() bool {
	return len(p.Silences) > 0 && p.Silences[len(p.Silences)-1].To.IsZero()
}

// Interrupted begins a silence at the time when the host was last seen.
func (p Presence) Interrupted() Presence { return p.with(Silence{From: p.Seen}) }

// CutOff notes that no store answers now, and that one has last answered at reached. Nobody recovers a swarm because of a
// short failure. So the silence includes the time before the failure was noticed only once it has lasted for minutes.
func (p Presence) CutOff(reached, now time.Time) Presence {
	if !p.IsSilent() {
		return p.with(Silence{From: now, IsCutOff: true})
	}
	p.Silences = slices.Clone(p.Silences)
	if s := &p.Silences[len(p.Silences)-1]; s.IsCutOff && now.Sub(s.From) >= longCutOff && reached.Before(s.From) {
		s.From = later(reached, p.Since)
	}
	return p
}

func (p Presence) with(s Silence) Presence {
	if p.Since.IsZero() || p.IsSilent() {
		return p
	}
	p.Silences = append(slices.Clone(p.Silences), s)
	if len(p.Silences) > maxSilences {
		p.Since = p.Silences[0].To
		p.Silences = p.Silences[1:]
	}
	return p
}

// SeenAt ends a silence.
func (p Presence) SeenAt(now time.Time) Presence {
	if p.IsSilent() {
		last := len(p.Silences) - 1
		p.Silences = slices.Clone(p.Silences)
		p.Silences[last].To = now
		if now.Sub(p.Silences[last].From) < minSilence {
			p.Silences = p.Silences[:last]
		}
	}
	if p.Since.IsZero() {
		p.Since = now
	}
	p.Seen = now
	return p
}

// Suspect returns the silences that last, or have ended within SuspectPeriod. The oldest is first.
func (p Presence) Suspect(now time.Time) []Silence {
	return slices.DeleteFunc(slices.Clone(p.Silences), func(s Silence) bool { return !s.To.IsZero() && now.Sub(s.To) > SuspectPeriod })
}

func (p Presence) silenceAt(at time.Time) (Silence, bool) {
	for _, s := range p.Silences {
		if s.contains(at) {
			return s, true
		}
	}
	return Silence{}, false
}

func (p Presence) wasPresent(at time.Time) bool {
	_, wasSilent := p.silenceAt(at)
	return !wasSilent && !at.Before(p.Since) && !at.After(p.Seen)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
