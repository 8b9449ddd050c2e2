// Apicheck fails if the API of pkg/ is incompatible with the last release.
// Run it in the root of the repository.
//
// The released API is committed as Go declarations in released/, so the check
// needs no git history and does not depend on a version of Go. The flag -record
// replaces these files with the API of the working tree: use it for a release.
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	releasedDir = "internal/dev/apicheck/released"
	// workDir is inside the module, so that stubs can import its packages. The
	// underscore hides it from ./... patterns.
	workDir = "./bin/_api"
)

func main() {
	apidiff := flag.String("apidiff", "apidiff", "the apidiff `program`")
	record := flag.Bool("record", false, "record the API of the working tree as released")
	flag.Parse()
	stubs, err := loadStubs()
	switch {
	case err != nil:
	case *record:
		err = writeStubs(releasedDir, ".txt", stubs)
	default:
		err = check(*apidiff, stubs)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

// loadStubs returns the stub of each public package. The key is its path below
// pkg/, with hyphens for slashes.
func loadStubs() (map[string][]byte, error) {
	list, err := output("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "./pkg/...")
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	for line := range strings.Lines(list) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	stubs := map[string][]byte{}
	for path := range exports {
		name, ok := strings.CutPrefix(path, "github.com/swarmdr/swarmdr/pkg/")
		if !ok || isInternal(path) {
			continue
		}
		pkg, err := packages.Import(path)
		if err != nil {
			return nil, err
		}
		if stubs[strings.ReplaceAll(name, "/", "-")], err = stub(pkg); err != nil {
			return nil, fmt.Errorf("describe %s: %w", path, err)
		}
	}
	return stubs, nil
}

// writeStubs replaces the contents of dir.
func writeStubs(dir, suffix string, stubs map[string][]byte) error {
	errs := []error{os.RemoveAll(dir)}
	for name, text := range stubs {
		file := filepath.Join(dir, name+suffix)
		errs = append(errs, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644))
	}
	return errors.Join(errs...)
}

func readReleased() (map[string][]byte, error) {
	files, err := os.ReadDir(releasedDir)
	if err != nil {
		return nil, err
	}
	stubs := map[string][]byte{}
	for _, f := range files {
		if stubs[strings.TrimSuffix(f.Name(), ".txt")], err = os.ReadFile(filepath.Join(releasedDir, f.Name())); err != nil {
			return nil, err
		}
	}
	return stubs, nil
}

// check compiles both sets of stubs against the working tree. A type that was
// renamed in another package, and left an alias, is then the same on both sides.
func check(apidiff string, current map[string][]byte) error {
	released, err := readReleased()
	if err != nil {
		return err
	}
	oldDir, newDir := workDir+"/old/", workDir+"/new/"
	if err := errors.Join(writeStubs(oldDir, "/api.go", released), writeStubs(newDir, "/api.go", current)); err != nil {
		return err
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(released)) {
		// apidiff exits with code 0 even if it reports changes.
		changes, err := output(apidiff, "-incompatible", oldDir+name, newDir+name)
		if err != nil {
			errs = append(errs, fmt.Errorf("compare package %s: %w", name, err))
		} else if changes != "" {
			errs = append(errs, fmt.Errorf("package %s is incompatible with the last release:\n%s", name, changes))
		}
	}
	return errors.Join(errs...)
}

func output(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("run %s: %w", program, err)
	}
	return strings.TrimSpace(string(out)), nil
}
