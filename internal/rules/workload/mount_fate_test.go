package workload

import (
	"slices"
	"strings"
	"testing"
)

func TestDecideMount(t *testing.T) {
	for given, want := range map[string]MountFate{
		"empty":                         Fill,
		"empty read unaffected":         Fill,
		"empty no-backup":               LacksBackup,
		"unchecked no-backup keep-old":  KeepPresent,
		"unchecked":                     KeepPresent,
		"intact keep-old":               Replace,
		"unchanged keep-old":            Replace,
		"intact read keep-old":          KeepRead,
		"unchecked read keep-old":       KeepRead,
		"depleted read keep-old":        Replace,
		"intact unaffected keep-old":    KeepUnaffected,
		"depleted unaffected":           IsDepleted,
		"depleted unaffected keep-old":  Replace,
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
			IsOnlyRead: has("read"), IsUnaffected: has("unaffected"), WasMissing: has("missing"), IsFinal: has("final"),
		})
		if got != want {
			t.Errorf("%s: got the fate %d, want %d", given, got, want)
		}
	}
}
