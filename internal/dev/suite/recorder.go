package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// event is a line of go test -json.
type event struct {
	Action, Test, Output string
	Elapsed              float64
}

// recorder turns the events of one job into results.
type recorder struct {
	job
	source    version
	logs      string // the start of each log's path
	add       func(result) error
	out       io.Writer
	running   map[string]*progress // the key "" is for output outside the tests
	anyFailed bool
}

// progress is a top-level test that has not ended.
type progress struct {
	output  strings.Builder
	failed  bool
	seconds map[string]float64
	// writer is the test or subtest that has written last.
	writer string
}

// addOutput names each change of the writer, as go test -v does, because subtests may run at the same time.
func (p *progress) addOutput(e event) {
	if e.Output == "" {
		return
	}
	if e.Test != p.writer && !strings.HasPrefix(e.Output, "=== ") {
		fmt.Fprintln(&p.output, "=== NAME ", e.Test)
	}
	p.writer = e.Test
	p.output.WriteString(e.Output)
}

// addTime gives a test at least the sum of its subtests, because go test omits the time of parallel ones.
func (p *progress) addTime(e event) {
	var sum float64
	for name, seconds := range p.seconds {
		if strings.HasPrefix(name, e.Test+"/") {
			sum += seconds
			delete(p.seconds, name)
		}
	}
	p.seconds[e.Test] = max(e.Elapsed, sum)
}

func (r *recorder) progress(test string) *progress {
	if r.running[test] == nil {
		r.running[test] = &progress{seconds: map[string]float64{}}
	}
	return r.running[test]
}

func (r *recorder) follow(ctx context.Context, cmd *exec.Cmd) error {
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("create namespaces, which needs root: %w", err)
	}
	if err := r.read(ctx, events); err != nil {
		_ = cmd.Cancel()
		_ = cmd.Wait()
		return err
	}
	exit := cmd.Wait()
	if ctx.Err() != nil {
		return nil //nolint:nilerr // a stopped package has no result
	}
	return r.endPackage(exit == nil)
}

func (r *recorder) read(ctx context.Context, events io.Reader) error {
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() && ctx.Err() == nil {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			e = event{Output: lines.Text() + "\n"}
		}
		if err := r.handle(e); err != nil {
			return err
		}
	}
	return lines.Err()
}

func (r *recorder) handle(e event) error {
	test, _, isSubtest := strings.Cut(e.Test, "/")
	if e.Action != "run" && r.running[test] == nil {
		test = ""
	}
	p := r.progress(test)
	p.addOutput(e)
	if test == "" || !slices.Contains([]string{passed, failed, skipped}, e.Action) {
		return nil
	}
	p.addTime(e)
	if !isSubtest {
		defer delete(r.running, test)
	}
	if e.Action == failed { // record a subtest's failure at once: the other subtests may take long
		return r.fail(test, e.Test)
	}
	if isSubtest {
		return nil
	}
	if what := r.missing(test); what != "" {
		return r.record(test, missing, what)
	}
	return r.record(test, e.Action, "")
}

// missingLine matches the message of tier.Missing.
var missingLine = regexp.MustCompile(`NOT TESTED, missing: (.+)`)

func (r *recorder) missing(test string) string {
	match := missingLine.FindStringSubmatch(r.progress(test).output.String())
	if match == nil {
		return ""
	}
	return match[1]
}

// fail writes the output of a top-level test so far, and reports its first failure.
func (r *recorder) fail(test, subtest string) error {
	p, log := r.progress(test), r.logs+"-"+cmp.Or(test, "package")+".log"
	if err := os.MkdirAll(filepath.Dir(log), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(log, []byte(p.output.String()), 0o644); err != nil {
		return err
	}
	if !p.failed {
		fmt.Fprintf(r.out, "FAIL %s: %s\n", r.name(subtest), log)
	}
	p.failed, r.anyFailed = true, true
	return r.record(test, failed, log)
}

func (r *recorder) record(test, status, detail string) error {
	if status == missing {
		fmt.Fprintf(r.out, "MISSING %s: %s\n", r.name(test), detail)
	}
	return r.add(result{key{r.Pass, r.Package, test}, r.source, status, r.progress(test).seconds[test], detail})
}

// endPackage records a failure of the package unless failed tests explain its exit code.
func (r *recorder) endPackage(success bool) error {
	own := r.progress("")
	unfinished := slices.Sorted(maps.Keys(r.running))[1:]
	for _, test := range unfinished {
		own.output.WriteString(r.running[test].output.String())
	}
	noMatch := strings.Contains(own.output.String(), "[no tests to run]")
	if len(unfinished) > 0 || noMatch || !success && !r.anyFailed {
		return r.fail("", "")
	}
	if what := r.missing(""); what != "" {
		return r.record("", missing, what)
	}
	return r.record("", passed, "")
}
