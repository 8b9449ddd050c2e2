package remedy_test

import (
	"encoding/json"
	"os/exec"
	"reflect"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

var (
	plan   = remedy.Cmd("swarmdr recover plan")
	backUp = remedy.Cmd("swarmdr volume backup", "db")
)

func TestWords(t *testing.T) {
	for _, c := range []struct {
		r              remedy.Remedy
		text, onScreen string
	}{
		{nil, "", ""},
		{remedy.Run(plan.On("m1")), "Run `swarmdr recover plan` on m1", "On m1, run `swarmdr recover plan`"},
		{remedy.Say("Start m2").And(remedy.RunAfter("If it is lost", plan.On("m1"))),
			"Start m2. If it is lost, run `swarmdr recover plan` on m1", "Start m2. If it is lost, on m1 run `swarmdr recover plan`"},
		{remedy.Say("To go on, run %s", remedy.Say("%s", plan).Then(backUp)),
			"To go on, run `swarmdr recover plan`, and then `swarmdr volume backup db`", "To go on, run `swarmdr recover plan`. Then run `swarmdr volume backup db`"},
	} {
		if c.r.String() != c.text || c.r.OnScreen() != c.onScreen {
			t.Errorf("got %q and %q, want %q and %q", c.r, c.r.OnScreen(), c.text, c.onScreen)
		}
	}
}

func TestShellGetsTheArguments(t *testing.T) {
	for _, name := range []string{"plain", "two words", "it's", "$(id)", "a;b", "*", "node.hostname==w1", "/in\u3000out", "'\u200c'", "a\tb"} {
		onScreen := sanitize.Text(remedy.Cmd("printf %s", name).Line())
		out, err := exec.CommandContext(t.Context(), "sh", "-c", onScreen).Output()
		if err != nil || string(out) != name {
			t.Errorf("the shell has read %q as %q: %v", name, out, err)
		}
	}
}

func TestWordsAreNoCommands(t *testing.T) {
	r := remedy.Say("Look at %s", "`swarmdr volume restore db --kit FILE`").And(remedy.Run(backUp.With("--accept")))
	if r.HasCommand("--kit", "FILE") || !r.HasCommand("volume", "backup", "db") || !slices.Equal(r.Programs(), []string{"swarmdr volume backup"}) {
		t.Errorf("got the commands %v", r.Commands())
	}
}

func TestWithoutCommands(t *testing.T) {
	r := remedy.Say("Start m2").And(remedy.Run(plan), remedy.Say("It then returns"), remedy.Remedy{{Words: "Do not run " + backUp.String(), IsCaution: true}})
	if got, want := r.WithoutCommands().String(), "Start m2. Do not run `swarmdr volume backup db`"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSharedRemedyStaysUnchanged(t *testing.T) {
	shared := remedy.Run(plan)
	first, second := shared.Then(backUp), shared.Say("Wait")
	if len(shared.Commands()) != 1 || len(first.Commands()) != 2 || second.String() != "Run `swarmdr recover plan`. Wait" {
		t.Errorf("got %q, %q and %q", shared, first, second)
	}
}

func TestJSONKeepsAllFields(t *testing.T) {
	sent := remedy.Run(backUp.On("m1")).Then(plan)
	data, err := json.Marshal(sent)
	require.NoError(t, err)
	var got remedy.Remedy
	require.NoError(t, json.Unmarshal(data, &got))
	if !reflect.DeepEqual(got, sent) {
		t.Errorf("got %#v from %s", got, data)
	}
}

func TestFromRecord(t *testing.T) {
	problem, r := remedy.FromRecord("it is too large. To go on, run `swarmdr volume backup db`.")
	if problem != "it is too large" || !r.HasCommand("volume", "backup") {
		t.Errorf("got %q and %q", problem, r)
	}
	if problem, r = remedy.FromRecord("it was replaced. It is empty. Check where its data is"); problem != "it was replaced. It is empty" || len(r) != 1 {
		t.Errorf("got %q and %q", problem, r)
	}
	const outside = "restic: cannot open the file. Is there a repository?"
	if problem, r = remedy.FromRecord(outside); problem != outside || r != nil {
		t.Errorf("got %q and %q", problem, r)
	}
}
