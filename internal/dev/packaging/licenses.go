package packaging

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var licenseName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|copyright|patents)([.-].*)?$`)

type module struct{ Path, Version, Dir string }

// collectLicenses returns the licences of Go and of every module that is linked on any architecture.
func (r *Release) collectLicenses(ctx context.Context) ([]byte, error) {
	root, err := r.run(ctx, r.Source, nil, "go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	modules := map[string]module{"": {Path: "Go", Dir: strings.TrimSpace(string(root))}}
	for _, arch := range r.Arches {
		if err := r.modules(ctx, arch, modules); err != nil {
			return nil, err
		}
	}
	sorted := slices.SortedFunc(maps.Values(modules), func(a, b module) int { return cmp.Compare(a.Path, b.Path) })
	var all bytes.Buffer
	for _, m := range sorted {
		if err := writeLicenses(&all, m); err != nil {
			return nil, err
		}
	}
	return all.Bytes(), nil
}

func (r *Release) modules(ctx context.Context, arch string, found map[string]module) error {
	const line = "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}"
	out, err := r.run(ctx, r.Source, []string{"GOARCH=" + arch}, "go", "list", "-deps", "-f", line, command)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.SplitN(strings.TrimSpace(line), " ", 3)
		if len(fields) != 3 {
			return fmt.Errorf("read modules: %q", line)
		}
		found[fields[0]] = module{fields[0], fields[1], fields[2]}
	}
	return nil
}

func writeLicenses(w *bytes.Buffer, m module) error {
	entries, err := os.ReadDir(m.Dir)
	if err != nil {
		return fmt.Errorf("read licenses of %s: %w", m.Path, err)
	}
	found := false
	for _, e := range entries {
		if e.IsDir() || !licenseName.MatchString(e.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(m.Dir, e.Name()))
		if err != nil {
			return fmt.Errorf("read licenses of %s: %w", m.Path, err)
		}
		fmt.Fprintf(w, "\n==== %s: %s\n\n%s\n", strings.TrimSpace(m.Path+" "+m.Version), e.Name(), bytes.TrimSpace(text))
		found = true
	}
	if !found {
		return fmt.Errorf("read licenses of %s: there are none", m.Path)
	}
	return nil
}
