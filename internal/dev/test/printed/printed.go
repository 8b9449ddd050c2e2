// Package printed finds the commands of swarmdr and Docker that the source of a package can print.
package printed

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Value stands for a word that is known only at run time.
const Value = "VALUE"

// Command is a line in backquotes, or a remedy.Command.
type Command struct {
	File, Function string
	Line           string
	// IsPartial means that the function may add words. Line then has one of its further flags, if it has any.
	IsPartial bool
}

// In returns the commands of the package in a directory, without its tests.
func In(t *testing.T, dir string) (all []Command) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	require.NoError(t, err)
	files := map[string]*ast.File{}
	shared := definitions{}
	for _, path := range paths {
		if !strings.HasSuffix(path, "_test.go") {
			files[path], err = parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			shared.addShared(files[path])
		}
	}
	for path, file := range files {
		for _, decl := range file.Decls {
			for _, c := range append(quotedIn(decl), shared.builtIn(decl)...) {
				if f, isFunction := decl.(*ast.FuncDecl); isFunction {
					c.Function = f.Name.Name
				}
				c.File = path
				all = append(all, c)
			}
		}
	}
	return all
}

var (
	quoted = regexp.MustCompile("`((?:swarmdr|docker) [^`]*)`")
	verb   = regexp.MustCompile(`%(\[\d\])?[sdvq]`)
)

func quotedIn(decl ast.Decl) (all []Command) {
	ast.Inspect(decl, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok {
			for _, match := range quoted.FindAllStringSubmatch(textOf(e), -1) {
				all = append(all, Command{Line: verb.ReplaceAllString(match[1], Value)})
			}
		}
		return true
	})
	return all
}

// textOf joins the strings that are concatenated.
func textOf(e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return textOf(sum.X) + textOf(sum.Y)
	}
	if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value) // the parser has checked it
		return text
	}
	return Value
}
