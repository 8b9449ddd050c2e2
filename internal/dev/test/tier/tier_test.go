package tier

import "testing"

func TestNeed(t *testing.T) {
	for _, c := range []struct {
		now     string
		minimum Tier
		runs    bool
	}{
		{"unit", Unit, true},
		{"unit", Quick, false},
		{"", Quick, true},
		{"", E2E, false},
		{"test", E2E, false},
		{"e2e", E2E, true},
		{"e2e", Matrix, false},
		{"matrix", E2E, true},
		{"soak", Matrix, true},
	} {
		t.Setenv(Variable, c.now)
		ran := false
		t.Run(c.now+" for "+c.minimum.String(), func(t *testing.T) {
			t.Cleanup(func() { ran = !t.Skipped() })
			Need(t, c.minimum)
		})
		if ran != c.runs {
			t.Errorf("in %q a test of %s runs: %t", c.now, c.minimum, ran)
		}
	}
}

func TestUnknownTier(t *testing.T) {
	t.Setenv(Variable, "all")
	defer func() {
		if recover() == nil {
			t.Error("an unknown tier is taken for one")
		}
	}()
	Now()
}
