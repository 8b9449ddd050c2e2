package schedule_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
)

func TestFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "schedules.json")
	file := schedule.File(path)
	if states, err := file.Load(); err != nil || len(states) != 0 {
		t.Errorf("without a file: %v, %v", states, err)
	}
	slot := time.Date(2026, 3, 29, 1, 0, 0, 0, time.UTC)
	want := map[string]schedule.State{"hot": {
		Line: "@daily UTC", Slot: slot, Open: &schedule.Run{Slot: slot, Begin: slot},
		Last: &schedule.Run{Slot: slot, Took: time.Second, Exit: 3, Error: "x"}, Failures: 1, Missed: 2, MissedEver: 7, Failed: 3,
	}}
	if err := file.Save(want); err != nil {
		t.Fatal(err)
	}
	if got, err := file.Load(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	if err := os.WriteFile(path, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := file.Load(); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("of a damaged file: %v", err)
	}
	r := schedule.NewRunner(schedule.Options{Store: file})
	if err := r.Run(t.Context()); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("a runner with a damaged file: %v", err)
	}
}
