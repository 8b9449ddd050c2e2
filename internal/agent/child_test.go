package agent

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
)

func TestChild(t *testing.T) {
	a := newRig(t).agent()
	for _, test := range []struct {
		arg  string
		exit int
		err  string
	}{
		{"agent", 0, ""},
		{"fail", 6, "the store is full"},
		{"unit", 6, "the store is full"},
		{"verdict", 5, "exit status 5"},
		{"panic", 2, "it crashed: panic: out of order"},
		{"kill", 137, "signal: killed"},
	} {
		if e := a.program.run(t.Context(), maxKeptOutput, nil, test.arg); e.exit != test.exit || e.err != test.err {
			t.Errorf("%s: exit %d, %q; want %d, %q", test.arg, e.exit, e.err, test.exit, test.err)
		}
	}
	if e := a.program.run(t.Context(), maxKeptOutput, nil, "much"); e.stdout != nil {
		t.Errorf("%d bytes of too long an answer are taken for all", len(e.stdout))
	}
	a.program.path = filepath.Join(t.TempDir(), "missing")
	if e := a.program.run(t.Context(), maxKeptOutput, nil, "agent"); e.exit != exitLost || !strings.Contains(e.err, "no such file") {
		t.Errorf("no program: %v", e)
	}
}

// overdue is a context whose deadline expires under the test's control.
type overdue struct{ context.Context }

func (o overdue) Err() error {
	if o.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// After the timeout, the child receives SIGTERM and exits by itself.
func TestChildTimeout(t *testing.T) {
	r := newRig(t)
	ctx, pass := context.WithCancel(t.Context())
	ran := make(chan childResult, 1)
	go func() {
		ran <- r.program.run(overdue{ctx}, maxKeptOutput, nil, "wait", filepath.Join(r.dir, "file"))
	}()
	r.wantFile("file", "runs")
	pass()
	e := <-ran
	if e.exit != 130 || e.err != "timed out: interrupted" {
		t.Errorf("%v", e)
	}
	r.wantFile("file", "the engine is up")
}

func TestTail(t *testing.T) {
	w := &tail{max: 10}
	for _, part := range []string{"one\ntw", "o\n\nthree", strings.Repeat("x", 100), "\nfour"} {
		if n, err := w.Write([]byte(part)); n != len(part) || err != nil {
			t.Fatal(n, err)
		}
	}
	if got := string(w.kept); got != "xxxxx\nfour" || !w.cut {
		t.Errorf("kept %q, cut %v", got, w.cut)
	}
}

// A guard or a dockerd that a child starts inherits neither the error file nor its variable.
func TestErrorFileIsNotInherited(t *testing.T) {
	inherited := string(newRig(t).program.run(t.Context(), maxAnswer, nil, "env").stdout)
	if !strings.Contains(inherited, fakeEnv) || !strings.Contains(inherited, "1 -> ") {
		t.Fatal("the child lists no variables or no descriptors")
	}
	for _, unwanted := range []string{"SWARMDR_ERROR_FILE", "memfd:error"} {
		if strings.Contains(inherited, unwanted) {
			t.Errorf("%s is inherited", unwanted)
		}
	}
}
