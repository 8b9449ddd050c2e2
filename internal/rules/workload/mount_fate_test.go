package workload

import (
	"slices"
	"strings"
	"testing"
)

func TestDecideMount(t *testing.T) {
	for given, want := range map[string]MountFate{
		"empty":                         Fill,
		"empty exempt":                  Fill,
		"empty no-backup":               LacksBackup,
		"unchecked no-backup keep-old":  KeepPresent,
		"unchecked":                     KeepPresent,
		"intact keep-old":               Replace,
		"unchanged keep-old":            Replace,
		"unchecked exempt keep-old":     KeepExempt,
		"intact exempt keep-old":        KeepExempt,
		"depleted exempt":               IsDepleted,
		"depleted exempt keep-old":      Replace,
		"unchecked missing":             IsOccupied,
		"unchanged final missing":       KeepUnchanged,
		"intact final":                  IsOutdated,
		"depleted final":                IsOutdated,
		"unchecked final":               IsOutdated,
		"intact final missing keep-old": Replace,
	} {
		words := strings.Fields(given)
		has := func(word string) bool { return slices.Contains(words, word) }
		got := DecideMount(MountFacts{
			State: DataState(words[0]), InBackup: !has("no-backup"), KeepOld: has("keep-old"),
			IsExempt: has("exempt"), WasMissing: has("missing"), IsFinal: has("final"),
		})
		if got != want {
			t.Errorf("%s: got the fate %d, want %d", given, got, want)
		}
	}
}
