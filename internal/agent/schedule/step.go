package schedule

import "time"

func (r *Runner) restore(states map[string]State) {
	var events []Event
	r.mu.Lock()
	for _, name := range r.order {
		e := r.entries[name]
		if interrupted := e.resume(states[name]); interrupted != nil {
			events = append(events, Event{Schedule: name, State: e.state, Ended: interrupted})
		}
	}
	r.mu.Unlock()
	r.publish(len(events) > 0, events)
}

func (r *Runner) decide() {
	var events []Event
	r.mu.Lock()
	changed := r.isUnsaved
	r.isUnsaved = false
	now := r.now()
	for _, name := range r.order {
		e := r.entries[name]
		before := e.state
		missed := e.decide(r.Node, now)
		changed = changed || e.state != before
		if missed > 0 {
			events = append(events, Event{Schedule: name, State: e.state, Missed: missed})
		}
	}
	r.mu.Unlock()
	r.publish(changed, events)
}

// startNext starts the run that has waited longest and whose concurrency group is free.
func (r *Runner) startNext() *work {
	r.mu.Lock()
	e := r.next()
	if e == nil {
		r.mu.Unlock()
		return nil
	}
	w := e.begin(r.now())
	r.busy[e.group] = true
	event := Event{Schedule: e.Name, State: e.state, Began: e.state.Open}
	r.mu.Unlock()
	r.publish(true, []Event{event})
	return w
}

func (r *Runner) next() *entry {
	var oldest *entry
	for _, name := range r.order {
		e := r.entries[name]
		if e.waits == nil || e.running || r.busy[e.Group] {
			continue
		}
		if oldest == nil || e.waits.At.Before(oldest.waits.At) {
			oldest = e
		}
	}
	return oldest
}

// end records the end of a run. Slots during the run are missed.
func (r *Runner) end(end ending) {
	var events []Event
	r.mu.Lock()
	e := r.entries[end.name]
	if !e.gone {
		if missed := e.decide(r.Node, r.now()); missed > 0 {
			events = append(events, Event{Schedule: e.Name, State: e.state, Missed: missed})
		}
	}
	e.state = e.state.ended(end.run)
	e.running = false
	delete(r.busy, e.group)
	events = append(events, Event{Schedule: e.Name, State: e.state, Ended: &end.run})
	if e.gone {
		delete(r.entries, e.Name)
	}
	r.mu.Unlock()
	r.publish(true, events)
}

// publish saves the states if they changed, and then reports the events.
func (r *Runner) publish(changed bool, events []Event) {
	if changed {
		if err := r.Store.Save(r.states()); err != nil {
			r.Failed(err)
		}
	}
	for _, e := range events {
		if r.Notice != nil {
			r.Notice(e)
		}
	}
}

func (r *Runner) states() map[string]State {
	r.mu.Lock()
	defer r.mu.Unlock()
	states := map[string]State{}
	for name, e := range r.entries {
		states[name] = e.state
	}
	return states
}

func (r *Runner) untilNext() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	rest := maxSleep
	for _, name := range r.order {
		e := r.entries[name]
		if slot := e.Line.Next(e.seen()); !slot.IsZero() {
			rest = min(rest, due(r.Node, e.Schedule, slot).Sub(now))
		}
	}
	return max(rest, 0)
}
