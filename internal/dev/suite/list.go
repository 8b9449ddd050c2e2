package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// resticPass is the quick tier with the other restic; see usesCurrentRestic.
const resticPass = "restic"

// job is one call of go test.
type job struct {
	Pass    string // the tier, or a variant of it
	Package string // relative to the module
	tests   []string
}

func (j job) name(test string) string {
	name := strings.TrimSpace(j.Package + " " + test)
	if j.Pass == resticPass {
		return name + " (other restic)"
	}
	return name
}

func listJobs(o options) ([]job, error) {
	pass := tier.Now().String()
	if tier.OneCase() {
		pass += "-only"
	}
	jobs, err := listPass(o, pass, o.packages)
	if err != nil {
		return nil, err
	}
	if len(jobs) == 0 {
		return nil, errors.New("select tests: no test matches")
	}
	if o.resticPackages == "" {
		return jobs, nil
	}
	if _, err := exec.LookPath(filepath.Join(o.resticDir, "restic")); err != nil {
		return nil, fmt.Errorf("find a current restic: %w", err)
	}
	more, err := listPass(o, resticPass, strings.Fields(o.resticPackages))
	isUnselected := func(extra job) bool {
		return !slices.ContainsFunc(jobs, func(j job) bool { return j.Package == extra.Package })
	}
	return slices.Concat(jobs, slices.DeleteFunc(more, isUnselected)), err
}

func listPass(o options, pass string, packages []string) ([]job, error) {
	top, _ := topLevel(o.only)
	selected, err := regexp.Compile(top)
	if err != nil {
		return nil, fmt.Errorf("select tests: %w", err)
	}
	const format = `.{{slice .ImportPath (len .Module.Path)}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	list, err := output(exec.Command(o.goCommand, append([]string{"list", "-find", "-f", format}, packages...)...))
	if err != nil {
		return nil, err
	}
	var jobs []job
	for line := range strings.Lines(list) {
		fields := strings.Fields(line)
		tests, err := testsIn(fields[0], fields[1:])
		if err != nil {
			return nil, err
		}
		tests = slices.DeleteFunc(tests, func(name string) bool { return !selected.MatchString(name) })
		if len(tests) > 0 {
			jobs = append(jobs, job{pass, fields[0], tests})
		}
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return a.rank() - b.rank() })
	return jobs, nil
}

// longestFirst has the packages that start first, so that short ones keep the processors busy at the end.
var longestFirst = []string{
	"e2e/systemd", "e2e/data", "e2e/recovery", "e2e/agents", "e2e/manual", "e2e/backups", "e2e/history",
	"volume/restore", "volume/backup", "dev/packaging", "e2e/monitoring", "store/s3",
}

// runsAlone is true for the first package. Three of its swarms fill two cores, and with more load the agents miss their deadlines.
func (j job) runsAlone() bool { return j.rank() == 0 }

func (j job) rank() int {
	for i, suffix := range longestFirst {
		if strings.HasSuffix(j.Package, suffix) {
			return i
		}
	}
	return len(longestFirst)
}

var testName = regexp.MustCompile(`^(Test|Fuzz)(\P{Ll}|$)`)

// testsIn reads the source, because go test -list would link each package and run its TestMain.
func testsIn(dir string, files []string) ([]string, error) {
	var names []string
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.ParseComments)
		if err != nil {
			return nil, fmt.Errorf("list tests: %w", err)
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && f.Name.Name != "TestMain" && testName.MatchString(f.Name.Name) {
				names = append(names, f.Name.Name)
			}
		}
		for _, example := range doc.Examples(file) {
			if example.Output != "" || example.EmptyOutput {
				names = append(names, "Example"+example.Name)
			}
		}
	}
	return names, nil
}

var patternToken = regexp.MustCompile(`\\.|\[[^]]*]|.`)

// topLevel removes the parts that select subtests from a pattern of go test -run.
func topLevel(pattern string) (top string, hasSubtests bool) {
	depth, inSubtest := 0, false
	for _, part := range patternToken.FindAllString(pattern, -1) {
		switch {
		case part == "(":
			depth++
		case part == ")":
			depth--
		case depth == 0 && (part == "/" || part == "|"):
			inSubtest = part == "/"
		}
		if !inSubtest {
			top += part
		}
	}
	return top, top != pattern
}

func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("run %s %s: %w: %s", cmd.Args[0], cmd.Args[1], err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(string(out)), nil
}
