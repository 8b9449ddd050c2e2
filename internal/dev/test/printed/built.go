package printed

import (
	"go/ast"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// definitions has the value of each variable or constant, and the result of each function that only returns.
type definitions map[string]definition

type definition struct {
	value ast.Expr
	// changes means that a variable is assigned again. takesWords means that a function appends its arguments.
	changes, takesWords bool
}

func (d definitions) addShared(file *ast.File) {
	for _, decl := range file.Decls {
		f, isFunction := decl.(*ast.FuncDecl)
		if !isFunction {
			d.addVariables(decl)
			continue
		}
		if f.Body == nil || len(f.Body.List) != 1 {
			continue
		}
		if r, ok := f.Body.List[0].(*ast.ReturnStmt); ok && len(r.Results) == 1 {
			params := f.Type.Params.List
			takesWords := false
			if len(params) == 1 {
				_, takesWords = params[0].Type.(*ast.Ellipsis)
			}
			d[f.Name.Name+"()"] = definition{value: r.Results[0], takesWords: takesWords}
		}
	}
}

func (d definitions) addVariables(scope ast.Node) {
	ast.Inspect(scope, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ValueSpec:
			for i, value := range n.Values {
				d[n.Names[i].Name] = definition{value: value}
			}
		case *ast.AssignStmt:
			name, isVariable := n.Lhs[0].(*ast.Ident)
			switch {
			case !isVariable:
			case n.Tok == token.DEFINE:
				d[name.Name] = definition{value: n.Rhs[0]}
			default:
				d[name.Name] = definition{value: d[name.Name].value, changes: true}
			}
		}
		return true
	})
}

var isFlag = regexp.MustCompile(`^--[a-z-]+$`).MatchString

// builtIn returns the values of type remedy.Command in a function.
func (d definitions) builtIn(decl ast.Decl) (all []Command) {
	local := maps.Clone(d)
	local.addVariables(decl)
	var otherFlags []string
	ast.Inspect(decl, func(n ast.Node) bool {
		if assignment, ok := n.(*ast.AssignStmt); ok && assignment.Tok == token.DEFINE {
			_, isCommand := local.evaluate(assignment.Rhs[0], 0)
			return !isCommand || len(assignment.Rhs) > 1 // each use of the variable counts
		}
		e, isExpression := n.(ast.Expr)
		if !isExpression {
			return true
		}
		if c, ok := local.evaluate(e, 0); ok {
			all = append(all, c)
			return false
		}
		if isFlag(textOf(e)) {
			otherFlags = append(otherFlags, textOf(e))
		}
		return true
	})
	all = slices.DeleteFunc(all, func(c Command) bool { return !quoted.MatchString("`" + c.Line + "`") })

	// A flag outside any command belongs to an incomplete one, which is known unless they are of different programs.
	partial := slices.DeleteFunc(slices.Clone(all), func(c Command) bool { return !c.IsPartial })
	if slices.ContainsFunc(partial, func(c Command) bool { return c.program() != partial[0].program() }) || len(partial) == 0 {
		return all
	}
	for _, flag := range otherFlags {
		all = append(all, Command{Line: partial[0].Line + " " + flag, IsPartial: true})
	}
	return all
}

func (c Command) program() string { return strings.Fields(c.Line)[0] }

// maxDepth ends the recursion for a variable that is defined by its own name.
const maxDepth = 8

func (d definitions) evaluate(e ast.Expr, depth int) (Command, bool) {
	if depth > maxDepth {
		return Command{}, false
	}
	if name, ok := e.(*ast.Ident); ok {
		c, ok := d.evaluate(d[name.Name].value, depth+1)
		c.IsPartial = c.IsPartial || d[name.Name].changes
		return c, ok
	}
	call, isCall := e.(*ast.CallExpr)
	if !isCall {
		return Command{}, false
	}

	var receiver ast.Expr
	name, _ := call.Fun.(*ast.Ident)
	if method, ok := call.Fun.(*ast.SelectorExpr); ok {
		receiver, name = method.X, method.Sel
	}
	switch {
	case name == nil:
		return Command{}, false
	case name.Name == "Cmd":
		return d.withArguments(Command{}, call), true
	case name.Name == "On":
		return d.evaluate(receiver, depth+1)
	case name.Name == "With":
		c, ok := d.evaluate(receiver, depth+1)
		return d.withArguments(c, call), ok
	}
	function := d[name.Name+"()"]
	c, ok := d.evaluate(function.value, depth+1)
	if function.takesWords {
		c = d.withArguments(Command{Line: c.Line}, call)
	}
	return c, ok
}

func (d definitions) withArguments(c Command, call *ast.CallExpr) Command {
	args := call.Args
	if call.Ellipsis.IsValid() {
		c.IsPartial, args = true, args[:len(args)-1]
	}
	for _, arg := range args {
		if name, ok := arg.(*ast.Ident); ok && c.Line == "" { // the name of a command may be a constant
			arg = d[name.Name].value
		}
		c.Line = strings.TrimSpace(c.Line + " " + textOf(arg))
	}
	return c
}
