package quorum_test

import (
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestCombineKeepsTheWorse(t *testing.T) {
	const u, r, n = quorum.Unknown, quorum.Reachable, quorum.Unreachable
	for _, c := range []struct{ a, b, want quorum.Reach }{
		{u, u, u}, {u, r, r}, {u, n, n},
		{r, u, r}, {r, r, r}, {r, n, n},
		{n, u, n}, {n, r, n}, {n, n, n},
	} {
		if got := quorum.Combine(c.a, c.b); got != c.want {
			t.Errorf("%v and %v: %v, want %v", c.a, c.b, got, c.want)
		}
	}
}

func TestStatusIsTheExitCode(t *testing.T) {
	for code, name := range []string{"ok", "warning", "critical", "unknown"} {
		if got := quorum.Status(code).String(); got != name {
			t.Errorf("%d is %q, want %q", code, got, name)
		}
		text, err := quorum.Status(code).MarshalText()
		if err != nil || string(text) != name {
			t.Errorf("%d is written as %q, %v", code, text, err)
		}
		var back quorum.Status
		if err := back.UnmarshalText(text); err != nil || back != quorum.Status(code) {
			t.Errorf("%q is read as %v, %v", text, back, err)
		}
	}
	if err := new(quorum.Status).UnmarshalText([]byte("fine")); err == nil {
		t.Error("any word is a status")
	}
}

// Names come from untrusted nodes.
func TestNamesMoveNoCursor(t *testing.T) {
	d := quorum.Judge(quorum.View{
		Voters:     []quorum.Voter{{ID: "a", Hostname: "m1\x1b[2J\n", Addr: "\r", Zone: "z\a", AgentError: "x\ny", UnexpectedNode: "\x9b"}, {ID: "b"}},
		StaleNodes: []quorum.StaleNode{{Name: "\x1b]0;"}},
	})
	if text := d.Describe(); strings.ContainsAny(text, "\x1b\r\a\u009b") || strings.Contains(text, "x\ny") {
		t.Errorf("%q", text)
	}
}

func TestEachFindingHasACode(t *testing.T) {
	codes, found := map[string]bool{}, map[string]bool{}
	for _, c := range quorum.Codes() {
		if codes[c] {
			t.Errorf("%s is there twice", c)
		}
		codes[c] = true
	}
	for _, file := range []string{"failures", "healthy", "unknown", "zones", "hosts", "links", "time", "verdict", "stores", "kit", "single", "join"} {
		data, err := os.ReadFile("testdata/" + file + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range strings.Split(string(data), "\n\n") {
			input, _, isCase := strings.Cut(block, "\n----")
			if !isCase || strings.HasPrefix(block, "#") {
				continue
			}
			for _, f := range quorum.Judge(parseView(t, input)).Findings {
				if !codes[f.Code] {
					t.Errorf("%s is no code", f.Code)
				}
				found[f.Code] = true
			}
		}
	}
	// The scenarios of package membership have these.
	found[quorum.CodeAutopilot], found[quorum.CodeSpare], found[quorum.CodeReplaced] = true, true, true
	for c := range codes {
		if !found[c] && !quorum.TraitsOf(c).IsAboutData { // TestIssues of package inventory has those
			t.Errorf("no scenario finds %s", c)
		}
	}
}

func TestStopOrderPutsTheLeaderLast(t *testing.T) {
	d := quorum.Judge(quorum.View{Voters: []quorum.Voter{{ID: "b", Leader: true}, {ID: "a"}, {ID: "c"}}})
	got := d.StopOrder()
	if len(got) != 3 || got[0] != "a" || got[1] != "c" || got[2] != "b" {
		t.Errorf("order %v", got)
	}
}

// A second implementation that counts instead of computing: managers are
// taken away one by one until the rest can no longer outvote the others.
func TestMarginAgainstCounting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := drawView(t)
		d := quorum.Judge(v)
		alive, unknown := 0, 0
		for _, m := range v.Voters {
			switch m.Reach {
			case quorum.Reachable:
				alive++
			case quorum.Unknown:
				unknown++
			}
		}
		led := v.LeaderKnown && d.Leader != ""
		if got, want := d.HasQuorum, outvotes(alive, len(v.Voters)) || led && outvotes(alive+unknown, len(v.Voters)); got != want {
			t.Fatalf("quorum %v, want %v", got, want)
		}
		want := countMayFail(alive, len(v.Voters))
		if v.LeaderKnown && !led {
			want = 0
		}
		if got := d.MayFail; got != want {
			t.Fatalf("%d may fail, want %d", got, want)
		}
		checkStops(t, d, alive)
	})
}

func checkStops(t *rapid.T, d quorum.Verdict, alive int) {
	for _, m := range d.View.Voters {
		safe, reason := d.SafeToStop(m.ID)
		if safe != (reason == "") {
			t.Fatalf("safe %v with reason %q", safe, reason)
		}
		if safe && !outvotes(alive-1, d.Voters) {
			t.Fatalf("%s may be stopped, but %d of %d would be left", m.ID, alive-1, d.Voters)
		}
		if safe && d.MayFail == 0 {
			t.Fatalf("%s may be stopped although none may fail", m.ID)
		}
	}
}

func outvotes(alive, n int) bool { return alive > n-alive }

func countMayFail(alive, n int) int {
	failed := 0
	for outvotes(alive-failed-1, n) {
		failed++
	}
	return failed
}

func drawView(t *rapid.T) quorum.View {
	var v quorum.View
	n := rapid.IntRange(0, 9).Draw(t, "voters")
	leader := rapid.IntRange(-1, n).Draw(t, "leader")
	v.LeaderKnown = rapid.Bool().Draw(t, "leader known")
	for i := range n {
		v.Voters = append(v.Voters, quorum.Voter{
			ID:     string(rune('a' + i)),
			Reach:  quorum.Reach(rapid.IntRange(0, 2).Draw(t, "reach")),
			Leader: i == leader,
		})
	}
	return v
}
