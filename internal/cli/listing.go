package cli

import (
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// maxListed limits the rows of an overview. Above it, healthy services are only counted.
const maxListed = 10

// serviceFinding is an entry above the table of `services` or `volume list`.
type serviceFinding struct {
	service string
	// kind is the same in findings whose remedies differ only in names.
	kind         string
	text, remedy string
	isNote       bool
}

func serviceFindingOf(f quorum.Finding) serviceFinding {
	text := strings.ToUpper(f.Problem[:1]) + f.Problem[1:] + "."
	steps := remedy.Verbatim(f.Detail).And(f.Remedy)
	if len(steps) == 0 {
		return serviceFinding{service: f.Subject, kind: text, text: text}
	}
	kind := strings.NewReplacer(" "+f.Subject+" ", " ", " "+f.Subject+"`", "`", " "+f.Subject+":", ":").Replace(steps.String())
	return serviceFinding{service: f.Subject, kind: kind, text: text, remedy: steps.Sentences()}
}

// listingPage collects the text of `services` or `volume list`.
type listingPage struct {
	strings.Builder
	screen terminal.Screen
	// isComplete means that nothing is grouped or merely counted.
	isComplete bool
}

func (p *listingPage) field(label string, style terminal.Style, text string) {
	p.WriteString(p.screen.Field(label, terminal.LabelWidth, style, text))
}

func (p *listingPage) toDo(text string) {
	p.WriteString(p.screen.Advice("To do", terminal.LabelWidth, terminal.Plain, text))
}

// findings prints the first finding of each kind, and names the other services that have one.
func (p *listingPage) findings(all []serviceFinding) {
	var shown []serviceFinding
	services := map[string][]string{}
	isSeen := map[serviceFinding]bool{}
	for _, f := range all {
		if isSeen[f] {
			continue
		}
		isSeen[f] = true
		names := services[f.kind]
		if len(names) == 0 || names[0] == f.service || p.isComplete {
			shown = append(shown, f)
		}
		if len(names) == 0 || names[len(names)-1] != f.service {
			services[f.kind] = append(names, f.service)
		}
	}
	for _, f := range shown {
		others := services[f.kind][1:]
		services[f.kind] = services[f.kind][:1]
		p.finding(f, others)
	}
}

func (p *listingPage) finding(f serviceFinding, others []string) {
	names := words.List(others)
	if f.isNote {
		names = words.ListSome(others, 3)
	}
	likewise := ""
	if len(others) > 0 && !p.isComplete {
		likewise = " " + names + words.Plural(len(others), " has", " have") + " a similar finding."
	}
	if f.isNote {
		p.field("Note", terminal.Plain, strings.TrimSpace(f.text+" "+f.remedy)+likewise)
		return
	}
	p.field("warning", terminal.Warning, f.text+likewise)
	if f.remedy != "" {
		p.toDo(f.remedy)
	}
	p.WriteString("\n")
}
