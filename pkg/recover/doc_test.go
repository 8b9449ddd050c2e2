package recover

import (
	"go/ast"
	"go/doc"
	"go/parser"
	gotoken "go/token"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// go doc shows nothing of the internal type behind an alias, so the comment of the alias
// must declare each exported field and method in a code block.
func TestAliasesDocumentTheirMembers(t *testing.T) {
	checked := 0
	for _, alias := range documentedTypes(t, ".") {
		target, ok := typeExpr(alias).(*ast.SelectorExpr)
		if !ok || !alias.Decl.Specs[0].(*ast.TypeSpec).Assign.IsValid() {
			continue
		}
		types := documentedTypes(t, filepath.Join("internal", target.X.(*ast.Ident).Name))
		i := slices.IndexFunc(types, func(d *doc.Type) bool { return d.Name == target.Sel.Name })
		if i < 0 {
			t.Fatalf("%s is not an alias of a type below internal/", alias.Name)
		}
		for _, name := range documentedMembers(types[i]) {
			checked++
			if !regexp.MustCompile(`(?m)^\t(\w+, )*` + name + `\b`).MatchString(alias.Doc) {
				t.Errorf("the comment of %s lacks %s", alias.Name, name)
			}
		}
	}
	if checked == 0 {
		t.Error("found no alias with members")
	}
}

// documentedTypes returns the exported types of a package, without unexported members.
func documentedTypes(t *testing.T, dir string) []*doc.Type {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	require.NoError(t, err)
	fset := gotoken.NewFileSet()
	files := make([]*ast.File, len(paths))
	for i, path := range paths {
		files[i], err = parser.ParseFile(fset, path, nil, parser.ParseComments)
		require.NoError(t, err)
	}
	pkg, err := doc.NewFromFiles(fset, files, dir)
	require.NoError(t, err)
	return pkg.Types
}

func typeExpr(d *doc.Type) ast.Expr { return d.Decl.Specs[0].(*ast.TypeSpec).Type }

func documentedMembers(d *doc.Type) (names []string) {
	var fields []*ast.Field
	switch expr := typeExpr(d).(type) {
	case *ast.StructType:
		fields = expr.Fields.List
	case *ast.InterfaceType:
		fields = expr.Methods.List
	}
	for _, field := range fields {
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	for _, method := range d.Methods {
		names = append(names, method.Name)
	}
	return names
}
