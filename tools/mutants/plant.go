// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// mutant is one planted mistake.
type mutant struct {
	id       int // unique in the package, starting at 1
	position token.Position
	change   string // what the mistake is, such as "never true"
	code     string // the beginning of the code that is changed
}

func (m mutant) String() string { return fmt.Sprintf("%s: %s: `%s`", m.position, m.change, m.code) }

// compareMutants orders mutants by their place in the source code.
func compareMutants(a, b mutant) int {
	return cmp.Or(
		cmp.Compare(a.position.Filename, b.position.Filename),
		cmp.Compare(a.position.Offset, b.position.Offset),
		cmp.Compare(a.id, b.id),
	)
}

// maxCodeShown is the number of characters of the changed code that the description of a mutant shows.
const maxCodeShown = 80

// insertion is text that is added to a source file.
type insertion struct {
	offset int
	// order sorts insertions with the same offset. It is the id of the mutant for an opening text, and the negative
	// id for a closing text. Outer code gets its id first, so the texts nest correctly.
	order int
	text  string
}

// planter plants the mutants of one file.
type planter struct {
	file       *token.File
	source     []byte
	firstID    int
	mutants    []mutant
	insertions []insertion
}

// plant returns the mutants of a file, numbered from firstID, and the source code that contains them all. Each mutant
// is a call of a function in switch.go.txt, which has no effect until the mutant is turned on. For example,
//
//	if err != nil {
//
// becomes
//
//	if mutantCondition(7, false, err != nil) {
//
// Line numbers stay the same.
func plant(name string, source []byte, firstID int) ([]mutant, []byte, error) {
	files := token.NewFileSet()
	tree, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, nil, err
	}
	p := &planter{file: files.File(tree.Pos()), source: source, firstID: firstID}
	ast.Inspect(tree, p.visit)

	slices.SortFunc(p.insertions, func(a, b insertion) int {
		return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.order, b.order))
	})
	var mutated []byte
	copied := 0
	for _, in := range p.insertions {
		mutated = append(mutated, source[copied:in.offset]...)
		mutated = append(mutated, in.text...)
		copied = in.offset
	}
	return p.mutants, append(mutated, source[copied:]...), nil
}

// visit plants the mutants of one node, and reports whether its children can have mutants.
func (p *planter) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST // a constant cannot contain a call
	case *ast.FuncDecl:
		p.ignoreLastError(n.Type, n.Body)
	case *ast.FuncLit:
		p.ignoreLastError(n.Type, n.Body)
	case *ast.IfStmt:
		p.fixCondition(n.Cond)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			p.fixCases(n.Body)
		}
	case *ast.ReturnStmt:
		for _, result := range n.Results {
			if isCondition(result) {
				p.fixCondition(result)
			}
		}
	case *ast.BinaryExpr:
		p.dropOperands(n)
	case *ast.BlockStmt:
		p.removeStatements(n.List)
	case *ast.CaseClause:
		p.removeStatements(n.Body)
	case *ast.CommClause:
		p.removeStatements(n.Body)
	}
	return true
}

// fixCondition plants the mutants that give a whole condition a fixed value. It leaves out a value if a test that
// finds a dropped operand finds that value too. It also leaves out an error check that always fails, because every
// test finds that.
func (p *planter) fixCondition(condition ast.Expr) {
	operator := operatorOf(condition)
	if operator != token.LOR {
		p.force(condition, false, "never true")
	}
	if operator != token.LAND && p.text(condition) != "err != nil" {
		p.force(condition, true, "always true")
	}
}

// fixCases applies fixCondition to the cases of a switch statement that has no tag.
func (p *planter) fixCases(body *ast.BlockStmt) {
	for _, clause := range body.List {
		for _, condition := range clause.(*ast.CaseClause).List {
			p.fixCondition(condition)
		}
	}
}

// dropOperands plants the mutants that drop one operand of && or ||.
func (p *planter) dropOperands(e *ast.BinaryExpr) {
	if e.Op != token.LAND && e.Op != token.LOR {
		return
	}
	for _, operand := range []ast.Expr{e.X, e.Y} {
		if operatorOf(operand) != e.Op { // in a chain such as a && b && c, each operand is dropped alone
			p.force(operand, e.Op == token.LAND, "dropped from "+e.Op.String())
		}
	}
}

// removeStatements plants the mutants that skip a call or an assignment.
func (p *planter) removeStatements(statements []ast.Stmt) {
	for _, statement := range statements {
		if isRemovable(statement) {
			p.wrap(statement, "removed", "if mutantCondition(%d, false, true) { ", " }")
		}
	}
}

// ignoreLastError plants the mutant that returns nil instead of the error in the last statement of a function. The
// other return statements depend on conditions, which have mutants of their own.
func (p *planter) ignoreLastError(signature *ast.FuncType, body *ast.BlockStmt) {
	if body == nil || len(body.List) == 0 || signature.Results.NumFields() == 0 {
		return
	}
	last, ok := body.List[len(body.List)-1].(*ast.ReturnStmt)
	if !ok || len(last.Results) != signature.Results.NumFields() {
		return
	}
	resultType := signature.Results.List[len(signature.Results.List)-1].Type
	result := last.Results[len(last.Results)-1]
	if p.text(resultType) == "error" && p.text(result) != "nil" {
		p.wrap(result, "error ignored", "mutantError(%d, ", ")")
	}
}

// force plants a mutant that replaces the value of a condition. The condition is still evaluated.
func (p *planter) force(condition ast.Expr, value bool, change string) {
	p.wrap(condition, change, fmt.Sprintf("mutantCondition(%%d, %t, ", value), ")")
}

// wrap plants a mutant by putting text around a node. opening is a format with one verb, for the id of the mutant.
func (p *planter) wrap(node ast.Node, change, opening, closing string) {
	id := p.firstID + len(p.mutants)
	code := []rune(strings.Join(strings.Fields(p.text(node)), " "))
	if len(code) > maxCodeShown {
		code = append(code[:maxCodeShown], []rune("...")...)
	}
	p.mutants = append(p.mutants, mutant{id, p.file.Position(node.Pos()), change, string(code)})
	p.insertions = append(p.insertions,
		insertion{p.file.Offset(node.Pos()), id, fmt.Sprintf(opening, id)},
		insertion{p.file.Offset(node.End()), -id, closing},
	)
}

// text returns the source code of a node.
func (p *planter) text(node ast.Node) string {
	return string(p.source[p.file.Offset(node.Pos()):p.file.Offset(node.End())])
}

// operatorOf returns the outermost operator of an expression, or token.ILLEGAL if there is none.
func operatorOf(e ast.Expr) token.Token {
	switch e := ast.Unparen(e).(type) {
	case *ast.BinaryExpr:
		return e.Op
	case *ast.UnaryExpr:
		return e.Op
	}
	return token.ILLEGAL
}

// isCondition reports whether the operator of an expression shows that its value is a boolean.
func isCondition(e ast.Expr) bool {
	switch operatorOf(e) {
	case token.LAND, token.LOR, token.NOT, token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ:
		return true
	}
	return false
}

// keptMethods are the methods whose calls are never removed. Locks are left to the race detector, and most log lines
// need no test.
var keptMethods = []string{"Lock", "Unlock", "RLock", "RUnlock", "Debug", "Info", "Warn", "Error"}

// isRemovable reports whether a mutant should remove a statement.
func isRemovable(statement ast.Stmt) bool {
	switch s := statement.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.IncDecStmt, *ast.SendStmt:
		return true
	case *ast.ExprStmt:
		call, ok := s.X.(*ast.CallExpr)
		if !ok {
			return true
		}
		switch function := call.Fun.(type) {
		case *ast.Ident:
			return function.Name != "panic" // the compiler may need it as the end of a function
		case *ast.SelectorExpr:
			return !slices.Contains(keptMethods, function.Sel.Name)
		}
		return true
	}
	return false
}
