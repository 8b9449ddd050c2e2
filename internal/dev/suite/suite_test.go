package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const allPassed = "2 passed, 0 failed, 0 missing, 0 not run; 1 skipped"

// enterProbe changes to a new repository with testdata/probe_test.go.
func enterProbe(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedRoot(t)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata")))
	t.Chdir(dir)
	t.Setenv("TMPDIR", t.TempDir())
	require.WriteFile(t, "go.mod", "module probe\n")
	commit(t)
}

func commit(t *testing.T) {
	_, err := output(exec.Command("sh", "-c", "git init && git add . && git -c user.name=a -c user.email=a@example.net commit -m probe"))
	require.NoError(t, err)
}

// wantRun looks for the texts in the runner's output and logs.
func wantRun(t *testing.T, fault, args string, success bool, texts ...string) {
	t.Helper()
	t.Setenv("FAULT", fault)
	var out strings.Builder
	o := parseOptions(strings.Fields("-timeout 1m " + args))
	if err := run(t.Context(), o, &out); (err == nil) != success {
		t.Errorf("error %v after:\n%s", err, &out)
	}
	logs, _ := filepath.Glob(filepath.Join(o.results, "*/*.log"))
	for _, log := range logs {
		data, _ := os.ReadFile(log)
		out.Write(data)
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			t.Errorf("no %q in:\n%s", text, &out)
		}
	}
}

func TestFaultsCount(t *testing.T) {
	for fault, texts := range map[string][]string{
		"fail":    {"1 passed, 1 failed", "FAIL . TestFault/bad: ", "wrong bytes"},
		"missing": {"1 passed, 0 failed, 1 missing", "a tape"},
		"panic":   {"1 passed, 1 failed", "panic: no tape"},
		"main":    {"2 passed, 1 failed", "cleanup failed"},
	} {
		t.Run(fault, func(t *testing.T) {
			enterProbe(t)
			wantRun(t, fault, "", false, texts...)
			wantRun(t, fault, "", false, texts...)
			wantRun(t, "", "", true, allPassed)
		})
	}
}

func TestTimeoutAndBuildFailure(t *testing.T) {
	enterProbe(t)
	wantRun(t, "timeout", "-run Fault -timeout 100ms", false, "0 passed, 1 failed", "test timed out")
	require.WriteFile(t, "broken.go", "package probe\nvar _ = tape\n")
	wantRun(t, "", "", false, "0 passed, 1 failed, 0 missing, 3 not run", "undefined: tape")
}

func TestContinue(t *testing.T) {
	enterProbe(t)
	wantRun(t, "", "-run Fault/typo", false, "no tests to run")
	wantRun(t, "fail", "-run Fault/good", true, "no pass was recorded")
	wantRun(t, "fail", "", false)
	wantRun(t, "", "", true, "Passed only when repeated:\n  . TestFault")
	wantRun(t, "fail", "", true, allPassed)
	wantRun(t, "fail", "-again", false)
}

func TestSince(t *testing.T) {
	enterProbe(t)
	wantRun(t, "", "", true)
	require.WriteFile(t, "change", "1")
	wantRun(t, "fail", "-since HEAD", true, allPassed)
	wantRun(t, "fail", "-run Fault", false, "with uncommitted changes")
	commit(t)
	wantRun(t, "fail", "-since HEAD~", false)
	require.WriteFile(t, "change", "2")
	wantRun(t, "", "-since HEAD~", true, allPassed, "1 from ", "Passed after a change")
}

func TestChangeDuringTheRunRecordsNoPass(t *testing.T) {
	for _, fault := range []string{"edit", "undone edit", "removed file"} {
		t.Run(fault, func(t *testing.T) {
			enterProbe(t)
			require.NoError(t, os.Mkdir("below", 0o755))
			require.WriteFile(t, "below/kept", "")
			wantRun(t, fault, "-run Fault", false, "0 passed, 0 failed, 0 missing, 1 not run")
			require.NoError(t, os.RemoveAll("added"))
			wantRun(t, "fail", "-run Fault", false, "wrong bytes")
		})
	}
}

func TestSinceIgnoresDiscardedEdits(t *testing.T) {
	enterProbe(t)
	require.WriteFile(t, "change", "1")
	wantRun(t, "", "", true)
	require.NoError(t, os.Remove("change"))
	wantRun(t, "fail", "-since HEAD", false, "wrong bytes")
}

// The two programs named restic are fakes that print which one they are.
func TestEachPassHasItsRestic(t *testing.T) {
	for flags, texts := range map[string][]string{
		"":                  {`tier "e2e" has oldest`, `tier "" has current`},
		"-current-restic .": {`tier "e2e" has current`, `tier "" has oldest`},
	} {
		t.Run(flags, func(t *testing.T) {
			enterProbe(t)
			dirs := map[string]string{"oldest": t.TempDir(), "current": t.TempDir()}
			for name, dir := range dirs {
				require.NoError(t, os.WriteFile(filepath.Join(dir, "restic"), []byte("#!/bin/sh\necho "+name), 0o755))
			}
			t.Setenv("PATH", dirs["oldest"]+":"+os.Getenv("PATH"))
			t.Setenv(tier.Variable, "e2e")
			wantRun(t, "restic", "-run Fault -restic-packages . -restic-dir "+dirs["current"]+" "+flags, false, texts...)
		})
	}
}

func TestSystemdRunsAlone(t *testing.T) {
	enterProbe(t)
	t.Setenv("ENDED", filepath.Join(t.TempDir(), "ended"))
	for dir, script := range map[string]string{"e2e/systemd": "sleep 5; touch $ENDED", "e2e/data": "test -e $ENDED"} {
		require.NoError(t, os.MkdirAll(dir, 0o755))
		require.WriteFile(t, dir+"/order_test.go", `package order
import ("os/exec"; "testing")
func TestOrder(t *testing.T) {
	if exec.Command("sh", "-c", "`+script+`").Run() != nil { t.Fail() }
}`)
	}
	wantRun(t, "", "-p 2 ./e2e/...", true, "2 passed")
}

func TestOnlyAbandonedScratchIsRemoved(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	live, err := newScratch(t.Context())
	require.NoError(t, err)
	defer live.remove()
	killed, err := newScratch(t.Context())
	require.NoError(t, err)
	require.NoError(t, killed.lock.Close())
	require.NoError(t, removeAbandoned())
	if left, _ := filepath.Glob(filepath.Join(os.TempDir(), scratchPrefix+"*")); len(left) != 1 || left[0] != live.dir {
		t.Errorf("left %q, want %s", left, live.dir)
	}
}

func TestTopLevel(t *testing.T) {
	for pattern, want := range map[string]string{"A|B": "A|B", "A/(x|y)/z": "A", "A/x|B": "A|B", `(A/)[/(]\/`: `(A/)[/(]\/`, "/x": ""} {
		if top, _ := topLevel(pattern); top != want {
			t.Errorf("%s: got %q, want %q", pattern, top, want)
		}
	}
}

func TestLogNamesTheSubtests(t *testing.T) {
	var p progress
	for _, e := range []event{{Test: "T/a", Output: "=== RUN T/a\n"}, {Test: "T/a", Output: "1\n"}, {Test: "T/b", Output: "2\n"}} {
		p.addOutput(e)
	}
	if want := "=== RUN T/a\n1\n=== NAME  T/b\n2\n"; p.output.String() != want {
		t.Errorf("got %q, want %q", p.output.String(), want)
	}
}
