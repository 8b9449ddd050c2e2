package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

type summary struct {
	counts                    map[string]int // by status
	sources                   map[string]int
	ran                       []result
	repeated, fixed, problems []string
	partial                   bool
}

func summarize(h *history, jobs ...job) *summary {
	s := &summary{counts: map[string]int{}, sources: map[string]int{}, partial: h.partial}
	for _, j := range jobs {
		for _, test := range append([]string{""}, j.tests...) {
			last, failure := h.last(j, test)
			s.note(j.name(test), last, failure)
			if test != "" || last.Status == failed || last.Status == missing {
				s.count(last)
			}
		}
	}
	return s
}

func (s *summary) note(name string, last, failure result) {
	switch {
	case last.Status == failed || last.Status == missing:
		s.problems = append(s.problems, fmt.Sprintf("%s %s: %s", strings.ToUpper(last.Status), name, last.Detail))
	case last.Status != passed || failure.Status != failed:
	case last.Tree == failure.Tree:
		s.repeated = append(s.repeated, name+": "+failure.Detail)
	default:
		s.fixed = append(s.fixed, fmt.Sprintf("%s: failed on %s, passed on %s", name, failure.version, last.version))
	}
}

func (s *summary) count(r result) {
	s.counts[r.Status]++
	if r.Status == notRun || r.Status == skipped {
		return
	}
	s.sources[r.String()]++
	s.ran = append(s.ran, r)
}

func (s *summary) totals() string {
	return fmt.Sprintf("%d passed, %d failed, %d missing, %d not run", s.counts[passed], s.counts[failed], s.counts[missing], s.counts[notRun])
}

func (s *summary) err() error {
	if s.counts[failed]+s.counts[missing]+s.counts[notRun] > 0 {
		return errors.New("not all tests have passed")
	}
	return nil
}

func (s *summary) slowest() []string {
	slices.SortStableFunc(s.ran, func(a, b result) int { return cmp.Compare(b.Seconds, a.Seconds) })
	var lines []string
	for _, r := range s.ran[:min(10, len(s.ran))] {
		lines = append(lines, fmt.Sprintf("%5.0f s  %s", r.Seconds, job{Pass: r.Pass, Package: r.Package}.name(r.Test)))
	}
	return lines
}

func (s *summary) print(out io.Writer, took time.Duration) {
	var sources []string
	for _, source := range slices.Sorted(maps.Keys(s.sources)) {
		sources = append(sources, fmt.Sprintf("%5d from %s", s.sources[source], source))
	}
	printSection(out, "Slowest tests, with the sum of their subtests", s.slowest())
	printSection(out, "Passed only when repeated", s.repeated)
	printSection(out, "Passed after a change", s.fixed)
	printSection(out, "Not passed", s.problems)
	printSection(out, "Results", sources)
	if s.partial {
		fmt.Fprintln(out, "\nOnly some subtests ran, so no pass was recorded.")
	}
	fmt.Fprintf(out, "\n%s; %d skipped in this tier. This call took %v.\n", s.totals(), s.counts[skipped], took.Round(time.Second))
}

func printSection(out io.Writer, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(out, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}
