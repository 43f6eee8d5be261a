// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sentence

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// computedMessages has an example for each file that records an event whose message is not a literal.
var computedMessages = map[string]string{
	"controller/elections.go":     "no master can be elected in group a: no broker runs",
	"node/diagnostics/history.go": "server stopped",
}

// TestEveryEventHasASentence finds the events in the source code, so that a new event cannot lack its sentences.
func TestEveryEventHasASentence(t *testing.T) {
	t.Parallel()
	internal := os.DirFS("../../..")
	used := map[int]bool{}
	err := fs.WalkDir(internal, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		data, err := fs.ReadFile(internal, path)
		source := string(data)
		if err != nil || !strings.Contains(source, `/observe/events"`) {
			return err
		}
		for _, message := range messagesOf(t, path, source) {
			i := slices.IndexFunc(eventCatalog(), func(e entry) bool { return e.pattern.MatchString(message) })
			if i < 0 {
				t.Errorf("%s: events.txt has no entry for the event %q", path, message)
				continue
			}
			used[i] = true
			e := eventCatalog()[i]
			for _, name := range fieldsOf(e.english) {
				if e.pattern.SubexpIndex(name) < 0 && !strings.Contains(source, strconv.Quote(name)) {
					t.Errorf("%s: the event %q has no field %s", path, message, name)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for i, e := range eventCatalog() {
		if !used[i] {
			t.Errorf("no code records the event %s", e.pattern)
		}
	}
}

// messagesOf returns the messages of the events that a file records.
func messagesOf(t *testing.T, path, source string) (messages []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	variables := map[string]bool{} // those that hold the attribute of a kind
	isKind := func(e ast.Expr) bool {
		text := types.ExprString(e)
		return variables[text] || strings.HasSuffix(text, ".Attr()")
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.AssignStmt:
			if isKind(n.Rhs[0]) {
				variables[types.ExprString(n.Lhs[0])] = true
			}
		case *ast.CallExpr:
			if slices.ContainsFunc(n.Args, isKind) || types.ExprString(n.Fun) == "h.record" {
				messages = append(messages, messageOf(path, n))
			}
		}
	}
	return messages
}

// messageOf returns the first literal argument with a space. The names of fields have no spaces.
func messageOf(path string, call *ast.CallExpr) string {
	for _, arg := range call.Args {
		if text := literal(arg); strings.Contains(text, " ") {
			return text
		}
	}
	return computedMessages[path]
}

// literal returns the value of a string literal or of a sum of such literals, and otherwise "".
func literal(e ast.Expr) (text string) {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ = strconv.Unquote(e.Value)
	case *ast.BinaryExpr:
		text = literal(e.X) + literal(e.Y)
	}
	return text
}
