package metrics

import "time"

// emitTime, emitKnown and emitDuration skip zero, which means unknown in a report.
func emitTime(emit series, at time.Time, labels ...string) {
	if !at.IsZero() {
		emit(seconds(at), labels...)
	}
}

// emitTimeOrNever emits 0 for the zero time.
func emitTimeOrNever(emit series, at time.Time, labels ...string) {
	if at.IsZero() {
		emit(0, labels...)
		return
	}
	emit(seconds(at), labels...)
}

func emitKnown[N int64 | uint64](emit series, n N) {
	if n != 0 {
		emit(float64(n))
	}
}

func emitDuration(emit series, span time.Duration, labels ...string) {
	if span > 0 {
		emit(span.Seconds(), labels...)
	}
}

// emitStates emits 1 for the current state and 0 for the others.
func emitStates(emit series, state string, states ...string) {
	for _, s := range states {
		emit(boolValue(s == state), s)
	}
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func seconds(at time.Time) float64 { return float64(at.UnixMilli()) / 1000 }
