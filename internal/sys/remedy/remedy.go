// Package remedy describes what to do about a problem as steps, so that no screen has to search a sentence for its command.
//
//	remedy.Run(remedy.Cmd("swarmdr setup").On(host)).
//		Say("If that fails, see %s", remedy.Cmd("docker service logs", service))
//
// A Remedy is immutable, and the zero value has no steps.
package remedy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Remedy has its steps in the order in which they are shown.
type Remedy []Step

// Step is one sentence.
type Step struct {
	// Words have the commands in backquotes, and no final period.
	Words string `json:"words"`
	// CommandsLast, if set, says the same so that each command ends a sentence. A terminal gives such a command a line of its own.
	CommandsLast string    `json:"commands_last,omitempty"`
	Commands     []Command `json:"commands,omitempty"`
	// IsCaution means that the step warns against its commands.
	IsCaution bool `json:"caution,omitempty"`
	// IsQuoted means that the step is part of an error, in which the name of a file may look like a command.
	IsQuoted bool `json:"quoted,omitempty"`
}

// Say returns a remedy with one step. An argument may be a Command, or a Remedy whose steps continue the sentence.
func Say(format string, args ...any) Remedy {
	step := Step{Words: fmt.Sprintf(format, args...)}
	onScreen := slices.Clone(args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case Commander:
			step.Commands = append(step.Commands, arg.Command())
		case Command:
			step.Commands = append(step.Commands, arg)
		case Remedy:
			step.Commands = append(step.Commands, arg.Commands()...)
			onScreen[i] = arg.OnScreen()
		}
	}
	return Remedy{step.withCommandsLast(fmt.Sprintf(format, onScreen...))}
}

// Commander is an argument of Say that stands for a command. Its String method must return that of the command.
type Commander interface{ Command() Command }

// Run returns a step that only runs a command.
func Run(c Command) Remedy {
	r := Say("Run %s", c)
	if c.Host != "" {
		r[0].CommandsLast = fmt.Sprintf("On %s, run %s", c.Host, c.On(""))
	}
	return r
}

// RunAfter is Run after an opening clause, such as "If the disk is lost".
func RunAfter(opening string, c Command) Remedy {
	r := Say("%s, run %s", opening, c)
	if c.Host != "" {
		r[0].CommandsLast = fmt.Sprintf("%s, on %s run %s", opening, c.Host, c.On(""))
	}
	return r
}

// Verbatim returns the text of an earlier release as one step, or no step for "".
func Verbatim(text string) Remedy {
	if text == "" {
		return nil
	}
	return Say("%s", text)
}

// And returns r with further steps.
func (r Remedy) And(more ...Remedy) Remedy { return slices.Concat(append([]Remedy{r}, more...)...) }

// Say returns r with a further step.
func (r Remedy) Say(format string, args ...any) Remedy { return r.And(Say(format, args...)) }

// Then continues the last step, which must end with a command, with further commands.
func (r Remedy) Then(commands ...Command) Remedy {
	r = slices.Clone(r)
	last := &r[len(r)-1]
	for _, c := range commands {
		onScreen := last.onScreen() + ". Then run " + c.String()
		last.Words += ", and then " + c.String()
		last.Commands = append(slices.Clip(last.Commands), c)
		last.CommandsLast = onScreen
	}
	return r
}

// Or returns r, or other if r has no steps.
func (r Remedy) Or(other Remedy) Remedy {
	if len(r) == 0 {
		return other
	}
	return r
}

// String returns the sentences, without a final period.
func (r Remedy) String() string { return r.join(func(s Step) string { return s.Words }) }

// Sentences is String with a final period, unless there are no steps.
func (r Remedy) Sentences() string {
	if len(r) == 0 {
		return ""
	}
	return r.String() + "."
}

// OnScreen is String with the commands at the ends of the sentences.
func (r Remedy) OnScreen() string { return r.join(Step.onScreen) }

// Commands returns the commands of all steps.
func (r Remedy) Commands() (all []Command) {
	for _, s := range r {
		all = append(all, s.Commands...)
	}
	return all
}

// Lines returns the commands that a screen may offer for copying.
func (r Remedy) Lines() (lines []string) {
	for _, c := range slices.DeleteFunc(slices.Clone(r), func(s Step) bool { return s.IsQuoted }).Commands() {
		lines = append(lines, c.Line())
	}
	return lines
}

// HasCommand reports whether a command has these words in a row.
func (r Remedy) HasCommand(words ...string) bool {
	return slices.ContainsFunc(r.Commands(), func(c Command) bool { return c.Has(words...) })
}

// Programs returns the names of the commands without their flags, such as "swarmdr volume backup".
func (r Remedy) Programs() (names []string) {
	for _, c := range r.Commands() {
		name, _, _ := strings.Cut(c.Name, " -")
		names = append(names, name)
	}
	return names
}

// BeginsWith reports whether the first steps of r are those of other.
func (r Remedy) BeginsWith(other Remedy) bool {
	return len(other) <= len(r) && r[:len(other)].String() == other.String()
}

// WithoutCommands returns what is safe to read hours later: the steps before the first command, and the cautions.
func (r Remedy) WithoutCommands() (kept Remedy) {
	hasCommand := false
	for _, s := range r {
		hasCommand = hasCommand || len(s.Commands) > 0
		if !hasCommand || s.IsCaution {
			kept = append(kept, s)
		}
	}
	return kept
}

// MapWords returns r with the result of a function in place of its texts.
func (r Remedy) MapWords(change func(string) string) Remedy {
	r = slices.Clone(r)
	for i, s := range r {
		r[i].Words, r[i].CommandsLast = change(s.Words), change(s.CommandsLast)
	}
	return r
}

func (r Remedy) join(text func(Step) string) string {
	var all []string
	for _, s := range r {
		all = append(all, text(s))
	}
	return strings.Join(all, ". ")
}

func (s Step) onScreen() string { return cmp.Or(s.CommandsLast, s.Words) }

func (s Step) withCommandsLast(text string) Step {
	if text != s.Words {
		s.CommandsLast = text
	}
	return s
}
