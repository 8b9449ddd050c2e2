package data_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// adviceSources has the files below internal that print advice about data, each with its only function that does, or "".
var adviceSources = map[string]string{
	"cli/hint_table.go":            "volumeHints",
	"cli/services_data.go":         "",
	"cluster/health/protection.go": "",
	"ops/setup/coverage.go":        "",
	"ops/volume/*.go":              "",
	"ops/volume/node/*.go":         "",
	"rules/quorum/find_data.go":    "",
	"rules/workload/hold.go":       "",
	"rules/workload/hold_end.go":   "",
	"rules/workload/policy.go":     "",
	"store/inventory/*.go":         "",
	"store/volumes/*.go":           "",
}

// followedElsewhere has the signatures of the commands that another end-to-end test runs in their situation.
var followedElsewhere = map[string]string{
	"docker secret create": "TestMySQLDumps",
	"docker service update --detach --env-add --env-rm --secret-add": "TestMySQLDumps",
	"swarmdr drill --kit --service":                                  "TestMySQLDumps",

	"docker volume create --numeric-owner": "TestDatabaseInContainer",
	"docker unpause":                       "TestDatabaseInContainer",
	"docker cp":                            "TestDatabaseInContainer",
	"docker service update --constraint-add --detach --mount-add": "TestDatabaseInContainer",

	"docker volume rm":                     "TestVolumeOnDevice",
	"docker volume create":                 "TestVolumeOnDevice",
	"docker node rm":                       "TestAdviceOnTwoNodes",
	"swarmdr setup":                        "TestAdviceToSetUp",
	"swarmdr setup --no-agent":             "TestCronWithoutAgents",
	"docker service update --detach":       "TestKindsOfServices",
	"docker service update --force":        "TestImageThatCannotBeSaved",
	"swarmdr recover plan":                 "TestRunbook",
	"swarmdr recover retire":               "TestRetirementStartsWritersAgain",
	"swarmdr volume policy --share":        "TestGlusterFS",
	"swarmdr services release":             "TestHeldService",
	"swarmdr services release --force":     "TestDeploymentEndsHold",
	"swarmdr volume backup --allow-shrink": "TestVolumeStores",
}

// onlyNamed has the signatures of the commands that a text names, but that are no remedy, or that repeat the
// operator's own command for another host.
var onlyNamed = []string{"docker stack deploy", "swarmdr setup --volumes", "swarmdr status", "swarmdr volume node"}

// TestAllAdviceIsFollowed fails if the source prints a command about data that no test runs.
func TestAllAdviceIsFollowed(t *testing.T) {
	covered := slices.Concat(onlyNamed, slices.Collect(maps.Keys(followedElsewhere)))
	for _, line := range printedViews {
		covered = append(covered, signatureOf(line))
	}
	for _, round := range adviceRounds {
		for _, a := range round.rows {
			covered = append(covered, a.follow...)
		}
	}
	for pattern, function := range adviceSources {
		for _, path := range findFiles(t, pattern) {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			for _, text := range textsOf(t, path, function) {
				for _, line := range printedCommands(text) {
					if !slices.Contains(covered, signatureOf(line)) {
						t.Errorf("%s prints `%s`: add a row to adviceRounds", path, line)
					}
				}
				// Package inventory assembles its commands from a program and flags.
				isPart := strings.Contains(pattern, "store/inventory") && isPartOfCommand(text)
				if isPart && !slices.ContainsFunc(covered, func(signature string) bool { return strings.Contains(signature+" ", text+" ") }) {
					t.Errorf("%s prints a command with %q: add a row to adviceRounds", path, text)
				}
			}
		}
	}

	var tests strings.Builder
	for _, path := range findFiles(t, "dev/e2e/*/*_test.go") {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		tests.Write(source)
	}
	for signature, name := range followedElsewhere {
		if !strings.Contains(tests.String(), "\nfunc "+name+"(") {
			t.Errorf("there is no test %s that could run %q", name, signature)
		}
	}
}

func findFiles(t *testing.T, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(e2e.Root, "internal", pattern))
	if len(paths) == 0 {
		t.Errorf("no file matches %s: %v", pattern, err)
	}
	return paths
}

var isPartOfCommand = regexp.MustCompile(`^((swarmdr|docker)( [a-z]+)+|--[a-z-]+)$`).MatchString

// textsOf returns the strings of a file or of one of its functions. It joins those that are concatenated.
func textsOf(t *testing.T, path, function string) (all []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return function == "" || n.Name.Name == function
		case *ast.GenDecl:
			return function == ""
		case *ast.BasicLit:
			all = append(all, textOf(n))
		case *ast.BinaryExpr:
			all = append(all, textOf(n))
		}
		return true
	})
	if len(all) == 0 && function != "" {
		t.Errorf("%s has no function %s", path, function)
	}
	return all
}

func textOf(e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return textOf(sum.X) + textOf(sum.Y)
	}
	if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value) // the parser has checked it
		return text
	}
	return "VALUE"
}

// printedCommands returns the commands that a text has in backquotes.
func printedCommands(text string) (all []string) {
	for _, match := range regexp.MustCompile("`((?:swarmdr|docker) [^`]*)`").FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

// signatureOf returns the name of a command and its sorted flags. It drops all values but that of --volumes.
func signatureOf(line string) string {
	name := regexp.MustCompile(`^(docker (cp|unpause|\w+ \w+)|swarmdr (volume \w+|recover \w+|services release|\w+))`).FindString(line)
	flags := regexp.MustCompile(` --(volumes [a-z]+|[a-z-]+)`).FindAllString(line, -1)
	return name + strings.Join(slices.Compact(slices.Sorted(slices.Values(flags))), "")
}
