package config_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
)

func TestLoad(t *testing.T) {
	for _, tc := range []struct{ name, file, wantErr string }{
		{"empty", "", ""},
		{"full", "host: unix:///a\nswarm_dir: /s\nstate_dir: /d\nunlock_key_file: /k\nengine:\n  stop: [a]\n  start: [b]\n", ""},
		{"unknown field", "host: unix:///a\nhots: b\n", "c.yaml:2: unknown field hots"},
		{"repeated field", "host: a\nhost: b\n", `c.yaml:2: mapping key "host" already defined at line 1`},
		{"two key sources", "unlock_key_file: /k\nunlock_key_command: [k]\n", "mutually exclusive"},
		{"stop without start", "engine: {stop: [a]}\n", "must be set together"},
		{"relative state", "state_dir: x\n", "not an absolute path"},
		{"a store", "stores: ['file:///a']\n", ""},
		{"stores", "stores:\n- file:///a\n- url: s3://b/p\n  endpoint: http://127.0.0.1:1\n  lock_mode: governance\n  lock_for: 30d\n  upload_limit: 2 MiB\nspool: {max: 5GiB}\nretention: {daily: 7, within: 36h}\n", ""},
		{"no store", "stores: []\n", "at least one"},
		{"a store without a URL", "stores:\n- region: x\n", "c.yaml:2: the store has no url"},
		{"an unknown field of a store", "stores:\n- url: s3://b\n  regoin: x\n", "c.yaml:3: unknown field regoin"},
		{"a size", "spool: {max: 5Gb}\n", `c.yaml:1: size "5Gb"`},
		{"a negative size", "spool: {max: -1}\n", `c.yaml:1: size "-1"`},
		{"a huge size", "spool: {max: 9999999999999GiB}\n", "c.yaml:1: size"},
		{"a time span", "retention: {within: 3mo}\n", `c.yaml:1: duration "3mo"`},
		{"a relative spool", "spool: {dir: x}\n", "not an absolute path"},
		{"wrong type", "recipients: {a: b}\n", "c.yaml:1: expected a list, got fields"},
		{"no YAML", "host: a\n  b: c\n", "c.yaml:2: mapping values are not allowed"},
		{"two documents", "host: a\n---\nhost: b\n", "more than one document"},
		{"two faults", "hots: a\nspool: {max: x}\n", "c.yaml:1: unknown field hots (and 1 more)"},
		{"a schedule without a name", "host: a\nschedules:\n- cron: '@daily'\n  run: [backup]\n", "c.yaml:3: schedules[0]: the schedule has no name"},
		{"a schedule's name", "schedules:\n- cron: '@daily'\n  run: [backup]\n  name: Hot\n", `c.yaml:4: schedules[0].name: "Hot": expected`},
		{"two of a name", "schedules:\n- {name: a, cron: x, run: [x]}\n- {name: a, cron: x, run: [x]}\n", `c.yaml:3: schedules[1].name: "a": another`},
		{"nothing to run", "schedules:\n- {name: a, cron: x}\n", "c.yaml:2: schedules[0]: the schedule has no command to run"},
		{"an alias", "schedules:\n- &x {name: a, cron: x, run: [x]}\n- *x\n", "another schedule has that name"},
		{"what to tell", "notify:\n  on: [failure, missing]\n", `c.yaml:2: notify.on[1]: "missing": expected failure, recovery`},
		{"a heartbeat", "notify:\n  heartbeats:\n  - schedule: hot\n    url_file: /x\n", `c.yaml:3: notify.heartbeats[0].schedule: there is no schedule "hot"`},
		{"an address", "agent:\n  listen: 2378\n", `c.yaml:2: agent.listen: address "2378"`},
		{"metrics for everybody", "agent: {http: ':2379'}\n", "c.yaml:1: agent.http: expected a loopback address"},
		{"too often", "agent: {interval: 1ms}\n", "agent.interval: expected 1s to 1h"},
		{"a relative textfile", "metrics: {textfile: x.prom}\n", "metrics.textfile"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "c.yaml")
			if err := os.WriteFile(path, []byte(tc.file), 0o600); err != nil {
				t.Fatal(err)
			}
			c, err := config.Load(path)
			if tc.wantErr == "" {
				if err != nil || c.StateDir == "" || len(c.Stores) == 0 {
					t.Fatalf("%+v, %v", c, err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), tc.wantErr) || !strings.Contains(err.Error(), path) {
				t.Errorf("got %v, want %q", err, tc.wantErr)
			}
		})
	}
}

func TestLoadMissing(t *testing.T) {
	if _, err := config.Load(filepath.Join(t.TempDir(), "none")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

// All problems are reported in file order. A problem from a Check has the line of its field.
func TestProblems(t *testing.T) {
	text := "unlock_key_file: /k\nunlock_key_command: [k]\nschedules:\n- name: a\n  run: [x]\n  cron: |\n    x\nengine: {stop: [x]}\n"
	check := func(c *config.Config, addProblem func(field, text string)) {
		addProblem("schedules[0].cron", "bad "+strings.TrimSpace(c.Schedules[0].Cron))
		addProblem("schedules[0].zone", "is not in the file")
		addProblem("schedules[7].zone", "neither")
	}
	_, err := load(t, text, check)
	problems := (*config.Error)(nil)
	if !errors.As(err, &problems) {
		t.Fatal(err)
	}
	var got []string
	for _, p := range problems.Problems {
		got = append(got, fmt.Sprint(p.Line, " ", p.Field))
	}
	want := []string{"2 unlock_key_command", "3 schedules[7].zone", "4 schedules[0].zone", "6 schedules[0].cron", "8 engine.stop"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// Errors do not quote a misplaced value, which may be a secret.
func TestNoSecretInErrors(t *testing.T) {
	for _, text := range []string{
		"notify: {urls: t0ken}\n", "notify: t0ken\n", "notify: {urls: [{a: t0ken}]}\n", "spool: t0ken\n",
		"retention: {last: t0ken}\n", "agent: {debug: t0ken}\n", "retention: {last: !!int t0ken}\n", "schedules: t0ken\n",
	} {
		_, err := load(t, text)
		if err == nil || strings.Contains(err.Error(), "t0ken") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestResolvedIsAnAliasOfRecovery(t *testing.T) {
	for on, want := range map[string][]string{
		"[resolved]":          {config.OnRecovery},
		"[recovery]":          {config.OnRecovery},
		"[failure, resolved]": {config.OnFailure, config.OnRecovery},
	} {
		path := filepath.Join(t.TempDir(), "c.yaml")
		if err := os.WriteFile(path, []byte("notify: {on: "+on+"}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(path)
		if err != nil {
			t.Fatalf("%s: %v", on, err)
		}
		if got := c.Notify.Events(); !slices.Equal(got, want) {
			t.Errorf("%s: events = %q, want %q", on, got, want)
		}
	}
}
