package words_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func TestWords(t *testing.T) {
	for _, c := range [][2]string{
		{words.Count(0, "entry", "entries"), "0 entries"},
		{words.Count(1, "entry", "entries"), "1 entry"},
		{words.Count(uint64(2), "entry", "entries"), "2 entries"},
		{words.List(nil), ""},
		{words.List([]string{"m1"}), "m1"},
		{words.List([]string{"m1", "m2"}), "m1 and m2"},
		{words.List([]string{"m1", "m2", "m3"}), "m1, m2 and m3"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
