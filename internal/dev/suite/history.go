package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// The statuses. The first three are also actions of go test -json.
const (
	passed  = "pass"
	failed  = "fail"
	skipped = "skip"
	missing = "missing"
	notRun  = ""
)

// key has no Test for the result of the package itself: its build, its TestMain, a crash or a timeout.
type key struct{ Pass, Package, Test string }

type result struct {
	key
	version
	Status  string
	Seconds float64
	Detail  string `json:",omitempty"` // the log of a failure, or the missing prerequisite
}

func (r result) ok() bool { return r.Status == passed || r.Status == skipped }

// history has the results that count for this run. The last result of a test decides.
type history struct {
	mu      sync.Mutex
	results map[key][]result
	file    *os.File
	partial bool // only some subtests run
}

func openHistory(o options, c *checkout) (*history, error) {
	earlier, err := c.since(o.since)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(o.results, 0o755); err != nil {
		return nil, err
	}
	path := filepath.Join(o.results, "results.jsonl")
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	_, partial := topLevel(o.only)
	if o.again || partial {
		data = nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	return &history{results: selectResults(data, c.source.Tree, earlier), file: file, partial: partial}, err
}

// selectResults puts the results of the tree after those of the earlier trees. It ignores the commit of a result,
// because the test may have run on uncommitted changes that were discarded.
func selectResults(data []byte, tree string, earlier []string) map[key][]result {
	var old, current []result
	for line := range bytes.Lines(data) {
		var r result
		switch {
		case json.Unmarshal(line, &r) != nil: // truncated by a crash or a full disk
		case r.Tree == tree:
			current = append(current, r)
		case slices.Contains(earlier, r.Tree):
			old = append(old, r)
		}
	}
	results := map[key][]result{}
	for _, r := range slices.Concat(old, current) {
		results[r.key] = append(results[r.key], r)
	}
	return results
}

func (h *history) add(r result) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.results[r.key] = append(h.results[r.key], r)
	if h.partial && (r.ok() || r.Test == "") { // the whole test may have another result
		return nil
	}
	return json.NewEncoder(h.file).Encode(r)
}

// last returns the last result of a test, and its last failure.
func (h *history) last(j job, test string) (last, failure result) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, last = range h.results[key{j.Pass, j.Package, test}] {
		if last.Status == failed {
			failure = last
		}
	}
	return last, failure
}

// done returns the tests that need not run. If only the package itself has failed, any test may be the cause.
func (h *history) done(j job) []string {
	var done []string
	for _, test := range j.tests {
		if r, _ := h.last(j, test); r.ok() {
			done = append(done, test)
		}
	}
	if r, _ := h.last(j, ""); r.Status == failed && len(done) == len(j.tests) {
		return nil
	}
	return done
}
