package sanitize

import "testing"

func TestNameOrID(t *testing.T) {
	if got := NameOrID("m-1.example_A", "id", 1); got != "m-1.example_A" {
		t.Errorf("got %s", got)
	}
	for name, count := range map[string]int{"ubuntu": 2, "": 1, "m1;reboot": 1, "m1 m2": 1, "m1,m2": 1, "$(id)": 1, "a=b": 1, "--accept-loss": 1} {
		if got := NameOrID(name, "id", count); got != "id" {
			t.Errorf("%q appears in a command", got)
		}
	}
}
