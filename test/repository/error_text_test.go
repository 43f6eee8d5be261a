// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// textReaders lists the places that may search in the text of an error or a remark, each with the reason. A place is a
// file, or a package and a function.
var textReaders = map[string]string{
	"internal/wire/protocol/cause.go":  "turns the remarks of RocketMQ and of earlier releases into types",
	"internal/wire/protocol/remark.go": "turns the remarks of RocketMQ and of earlier releases into types",

	"internal/access/auth.ParsePlain":        "words a hint; the YAML library has no types for syntax errors",
	"internal/cli/definitions.syntaxFault":   "words a hint; the YAML library has no types for syntax errors",
	"internal/cli/command.untypedTLSFailure": "chooses a hint; Go exports no types for these errors",
	"internal/config.NameChangesFile":        "adds a hint to any error of a start that names a changed setting",
	"internal/routing/route.withAddress":     "only avoids printing an address twice",
}

// Decisions depend on types, so that a better wording cannot change what a server does.
func TestNoDecisionByErrorText(t *testing.T) {
	t.Parallel()
	root := os.DirFS("../..")
	used := map[string]bool{}
	visit := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		for _, d := range textDecisions(t, name, string(source)) {
			function := path.Dir(name) + "." + d.function
			used[name] = true
			used[function] = true
			if textReaders[name] == "" && textReaders[function] == "" {
				t.Errorf("%s:%d: %s decides by the text of an error or a remark: use errors.Is, or a type of package protocol "+
					"(see \"Tell errors apart\" in CONTRIBUTING.md)", name, d.line, d.function)
			}
		}
		return nil
	}
	for _, dir := range []string{"client", "cmd", "examples", "internal"} {
		if err := fs.WalkDir(root, dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	for place := range textReaders {
		if !used[place] {
			t.Errorf("%s no longer searches in a text: remove it from textReaders", place)
		}
	}
}

func TestDecisionsByTextAreFound(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]int{
		`_ = strings.Contains(err.Error(), "x")`:                                1,
		`_, _, _ = strings.Cut(resp.Remark, last)`:                              1,
		`_ = strings.HasPrefix(string(r.Suspect), "x")`:                         1,
		`_ = pattern.MatchString(strings.ToLower(err.Error()))`:                 1,
		`why := err.Error(); _ = func() bool { return why == "x" }`:             1,
		`for line := range strings.Lines(err.Error()) { _ = line[:1] == "x" }`:  1,
		`_ = slices.Contains(known, resp.Remark)`:                               1,
		`_ = resp.Remark != protocol.Text`:                                      1,
		`_ = ErrOld.Remark == resp.Remark`:                                      1,
		`_ = last == ErrOld.Error()`:                                            1,
		`switch err.Error() { case "x": }`:                                      1,
		`_ = resp.Remark == ""`:                                                 0,
		`_ = err.Error() != last`:                                               0,
		`_ = strings.TrimPrefix(err.Error(), "x: ")`:                            0,
		`_ = strings.Contains(last, "x") && errors.Is(err, protocol.ErrMirror)`: 0,
	} {
		source := "package p\nfunc f(err error, resp, r T, last string) {" + code + "}"
		if got := textDecisions(t, "p.go", source); len(got) != want {
			t.Errorf("%s: found %v, want %d", code, got, want)
		}
	}
}

// textDecision is a search in the text of an error or a remark, or a comparison with a fixed text.
type textDecision struct {
	function string
	line     int
}

var (
	// searches matches the functions that look for something in a text. Those that only edit it for display are allowed.
	searches = regexp.MustCompile(`^((strings|bytes|slices)\.(Contains|Has|Index|LastIndex|Cut|Equal|Compare|Count)` +
		`|fmt\.Sscan|\w*\.(MatchString|Find(All)?String))`)
	// derivations matches the functions whose result still holds the text of their first argument.
	derivations = regexp.MustCompile(`^(string$|strings\.(To|Trim|Replace|Split|Fields|Lines|Clone))`)
)

// textDecisions returns the decisions in one file. It reads only the syntax, because types would need a build. So it
// follows a text through the variables of one function, and no further.
func textDecisions(t *testing.T, name, source string) (found []textDecision) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, declaration := range file.Decls {
		function := "a package variable"
		if f, ok := declaration.(*ast.FuncDecl); ok {
			function = f.Name.Name
		}
		variables := textVariables{}
		ast.Inspect(declaration, func(n ast.Node) bool {
			if variables.decides(n) {
				found = append(found, textDecision{function, files.Position(n.Pos()).Line})
			}
			variables.declare(n)
			return true
		})
	}
	return found
}

// textVariables has the variables of a function by name. The value is true if the variable holds a text.
type textVariables map[string]bool

// declare records the variables that a node declares or assigns.
func (v textVariables) declare(n ast.Node) {
	set := func(target ast.Expr, values []ast.Expr, i int) {
		if name, ok := target.(*ast.Ident); ok {
			v[name.Name] = v[name.Name] || (i < len(values) && v.isText(values[i]))
		}
	}
	switch n := n.(type) {
	case *ast.Field:
		for _, name := range n.Names {
			v[name.Name] = name.Name == "remark"
		}
	case *ast.ValueSpec:
		for i, name := range n.Names {
			set(name, n.Values, i)
		}
	case *ast.AssignStmt:
		for i, target := range n.Lhs {
			set(target, n.Rhs, i)
		}
	case *ast.RangeStmt:
		set(n.Key, []ast.Expr{n.X}, 0)
		set(n.Value, []ast.Expr{n.X}, 0)
	}
}

// isText reports whether an expression holds the text of an error, a remark or a suspicion.
func (v textVariables) isText(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return v[e.Name]
	case *ast.SelectorExpr:
		return e.Sel.Name == "Remark" || e.Sel.Name == "Suspect"
	case *ast.ParenExpr:
		return v.isText(e.X)
	case *ast.SliceExpr:
		return v.isText(e.X)
	case *ast.CallExpr:
		if len(e.Args) == 0 {
			return strings.HasSuffix(calledName(e), ".Error")
		}
		return derivations.MatchString(calledName(e)) && v.isText(e.Args[0])
	}
	return false
}

// isFixed reports whether an expression is a literal other than "", or belongs to a package and not to the function.
func (v textVariables) isFixed(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return e.Kind == token.STRING && e.Value != `""`
	case *ast.Ident:
		_, local := v[e.Name]
		return !local && e.Name != "nil"
	case *ast.SelectorExpr:
		return v.isFixed(e.X)
	case *ast.BinaryExpr:
		return v.isFixed(e.X) || v.isFixed(e.Y)
	case *ast.CallExpr:
		return v.isFixed(e.Fun)
	}
	return false
}

// decides reports whether a node searches in a text, or compares it with a fixed one. Comparing two errors that have
// occurred is allowed, because it only keeps a message from being repeated.
func (v textVariables) decides(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		return searches.MatchString(calledName(n)) && slices.ContainsFunc(n.Args, v.isText)
	case *ast.SwitchStmt:
		return v.isText(n.Tag)
	case *ast.BinaryExpr:
		compares := n.Op == token.EQL || n.Op == token.NEQ
		return compares && (v.isText(n.X) || v.isText(n.Y)) && (v.isFixed(n.X) || v.isFixed(n.Y))
	}
	return false
}

// calledName returns the name of a called function, such as "string", "strings.Cut" or ".Error".
func calledName(call *ast.CallExpr) string {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		if owner, ok := f.X.(*ast.Ident); ok {
			return owner.Name + "." + f.Sel.Name
		}
		return "." + f.Sel.Name
	}
	return ""
}
