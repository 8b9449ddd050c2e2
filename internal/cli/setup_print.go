package cli

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type setupResult struct {
	Changed      bool          `json:"changed"`
	Files        []setupFile   `json:"files"`
	Recipients   []string      `json:"recipients,omitempty"`
	Identity     string        `json:"identity,omitempty"` // its file, if this run made one
	SettingsFrom string        `json:"settings_from,omitempty"`
	Snapshot     snapshot.Name `json:"snapshot,omitempty"`
	WithoutAgent []string      `json:"without_agent,omitempty"`
	Warnings     []string      `json:"warnings,omitempty"`
}

type setupFile struct {
	Path    string     `json:"path"`
	Kind    setup.Kind `json:"kind"`
	Changed bool       `json:"changed"`
	Text    string     `json:"text,omitempty"` // in a dry run, without secrets
}

// add lists a file, and reports whether it has to be written.
func (r *setupResult) add(f setup.File, preview string) bool {
	changed := !f.IsCurrent()
	r.Files, r.Changed = append(r.Files, setupFile{f.Path, f.Kind, changed, preview}), r.Changed || changed
	return changed
}

const setupIndent = 10

func (r *setupRun) write(text string) {
	if !r.o.json() {
		fmt.Fprint(r.s.Out, text)
	}
}

func (r *setupRun) print(label, format string, args ...any) {
	r.write(r.s.Screen.Field(label, setupIndent, terminal.Plain, fmt.Sprintf(format, args...)))
}

func (r *setupRun) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.result.Warnings = append(r.result.Warnings, text)
	r.write(r.s.Screen.Field("Note", setupIndent, terminal.Doubtful, text))
}

func purposeOf(kind setup.Kind) string {
	switch kind {
	case setup.Identity:
		return ": only this opens the backups"
	case setup.UnlockKey:
		return ": whoever has this disk has the key"
	}
	return ""
}

func (r *setupRun) printFiles() error {
	for _, f := range r.plan.Files {
		preview, err := f.Preview()
		if err != nil {
			return err
		}
		if r.identity != nil && !r.identity.IsCurrent() { // nobody must seal to a key that is thrown away
			preview = strings.ReplaceAll(preview, r.answers.Recipients[0], "(that of the new identity)")
		}
		state := "stays as it is"
		if r.result.add(f, preview) {
			state = "would be written"
		}
		r.write(fmt.Sprintf("\n--- %s, mode %04o, %s\n%s", f.Path, f.Mode(), state, cmp.Or(preview, "("+string(f.Kind)+", not shown)\n")))
	}
	if r.o.json() {
		return terminal.WriteJSON(r.s.Out, r.result)
	}
	r.write("\n")
	r.print("Dry run", "nothing was changed. A real run also tries the store, and lists the signers.")
	return nil
}

func (r *setupRun) printResult() error {
	cfg := r.plan.Config
	if !slices.ContainsFunc(cfg.Stores, func(s config.Store) bool { return setup.IsBucket(s.URL) }) {
		r.warn("unless the store is mounted from elsewhere, the backups are lost with this host")
	}
	if !r.manager.UnlockKey.IsZero() && !cfg.UnlockAtStart {
		r.warn("after a reboot this manager waits for `swarmdr key unlock`; --unlock-at-start changes that")
	}
	r.result.Recipients = cfg.Recipients
	r.write("\n")
	if r.identity != nil {
		r.result.Identity = r.identity.Path
		r.print("To do", "rehearse: swarmdr drill -i %s", r.identity.Path)
		r.print("To do", "move that file off the swarm, and keep two copies")
	}
	switch {
	case len(r.result.WithoutAgent) > 0:
		r.print("To do", "run `swarmdr setup` on %s", strings.Join(r.result.WithoutAgent, ", "))
	case r.result.Changed:
		r.print("To do", "copy %s off the swarm: you need it and the identity if all managers are lost", filepath.Dir(r.manager.ConfigPath))
	default:
		r.print("Done", "nothing needed to change")
	}
	if r.o.json() {
		return terminal.WriteJSON(r.s.Out, r.result)
	}
	return nil
}
