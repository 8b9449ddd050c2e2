package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/robfig/cron/v3"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/schedules"
)

// TestSchedules checks that each line is valid for cron, and that its command and flags exist.
func TestSchedules(t *testing.T) {
	text, err := os.ReadFile("../../schedules/cron.d/swarmdr")
	require.NoError(t, err)
	line := regexp.MustCompile(`(?m)^#?([0-9*,/-]+(?: \S+){4})\s+root\s+(?:out=\$\()?swarmdr (.*?)(?: 2>&1\) \|\| echo "\$out")?$`)
	found := line.FindAllStringSubmatch(string(text), -1)
	if len(found) != strings.Count(string(text), "root  ") || len(found) == 0 {
		t.Fatalf("%d lines are schedules", len(found))
	}
	for _, m := range found {
		if _, err := cron.ParseStandard(m[1]); err != nil {
			t.Errorf("%q: %v", m[1], err)
		}
		if strings.Count(m[2], "%") != strings.Count(m[2], `\%`) {
			t.Errorf("swarmdr %s: cron ends the command at the percent sign", m[2])
		}
		c, rest, err := testTree(t).Find(strings.Fields(strings.ReplaceAll(m[2], `\%`, "%")))
		if err != nil || !c.Runnable() {
			t.Errorf("swarmdr %s: %v", m[2], err)
			continue
		}
		if err := c.ParseFlags(rest); err != nil {
			t.Errorf("swarmdr %s: %v", m[2], err)
		}
		// All managers begin in the same minute.
		if commandName(c) == "backup" && !c.Flags().Changed("lock-wait") {
			t.Errorf("swarmdr %s: waits for no other manager", m[2])
		}
	}
}

// TestReadySchedules loads each file, and all of them together, as an agent's configuration.
func TestReadySchedules(t *testing.T) {
	files, err := filepath.Glob("../../schedules/*.yaml")
	if err != nil || len(files) != len(schedules.Names()) {
		t.Errorf("%v, %v; want %v", files, err, schedules.Names())
	}
	for _, name := range schedules.Names() {
		cfg := loadText(t, schedules.File(name))
		if len(cfg.Schedules) != 1 || cfg.Schedules[0].Name != name {
			t.Errorf("%s: %+v", name, cfg.Schedules)
		}
	}
	if got := strings.Join(scheduleNames(loadText(t, schedules.Ready())), " "); got != "hot verify drill expire" {
		t.Errorf("ready to use: %s; want all that stop no container", got)
	}
	cfg := loadText(t, schedules.Of(schedules.Names()...))
	if len(cfg.Schedules) != len(schedules.Names()) {
		t.Errorf("%+v", cfg.Schedules)
	}
}

func loadText(t *testing.T, text string) config.Config {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	cfg, err := config.Load(path, configChecks()...)
	if err != nil {
		t.Errorf("%v\n%s", err, text)
	}
	return cfg
}

// The check of each schedule builds all commands, which once stayed in memory.
func TestCheckOfSchedulesKeepsNoMemory(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heap()
	for range 100 {
		require.NoError(t, checkRun([]string{"backup", "--mode", "hot"}))
	}
	if kept := heap() - before; kept > 10<<20 {
		t.Errorf("100 checks have kept %d bytes", kept)
	}
}
