package unlock_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/textforms"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func TestFindKey(t *testing.T) {
	for _, text := range []string{
		"KEY\n",
		"To unlock a manager, run `docker swarm unlock` and provide this key:\n\n    KEY\n\nKeep it safe.\n",
		"export UNLOCK='KEY'\n",
		`{"UnlockKey":"KEY"}`,
		"Schwarm;Schl\xfcssel\nprod;\"KEY\";\n",
		"KEY\nKEY\n",
		"# paste SWMKEY-1-... below\nIt is KEY.\n",
	} {
		at := strings.NewReplacer("SWMKEY", "SWMKEY", "KEY", sampleKey)
		for form, file := range textforms.All(at.Replace(text)) {
			if key, err := unlock.FindKey(file); err != nil || key.Reveal() != sampleKey {
				t.Errorf("%q, %s: not the key: %v", text, form, err)
			}
		}
	}
}

func TestFindKeyRefuses(t *testing.T) {
	other := generateKey(t).Reveal()
	for text, want := range map[string]string{
		"\uFEFF\r\n":                           "it is empty",
		sampleKey[9:]:                          "no key that begins with SWMKEY-1-",
		"SWMTKN-1-abc":                         "join token",
		"-----BEGIN AGE ENCRYPTED FILE-----":   "escrow",
		"# old: " + sampleKey + "\n\n" + other: "different keys in lines 1 and 3",
		sampleKey + "\n" + other[:30]:          "different keys in lines 1 and 2",
		"\n" + sampleKey[:49]:                  "line 2: it has 30 bytes",
		sampleKey + "AAAA":                     "line 1: it has 35 bytes",
	} {
		key, err := unlock.FindKey([]byte(text))
		format := (*unlock.KeyFormatError)(nil)
		if !key.IsZero() || !errors.As(err, &format) || !strings.Contains(format.Reason, want) || strings.Contains(format.Reason, sampleKey[9:15]) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
