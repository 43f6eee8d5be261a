// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// snippetImports holds the packages that Go code in the documentation uses without importing them.
var snippetImports = []string{
	"context", "errors", "fmt", "log", "testing", "time",
	"github.com/goddard-mq/goddard/client", "github.com/goddard-mq/goddard/client/clientotel",
	"github.com/goddard-mq/goddard/client/clientprom", "github.com/goddard-mq/goddard/client/clienttest",
	"github.com/prometheus/client_golang/prometheus",
}

// snippetVars declares the variables that this code uses without declaring them. Other unknown names are ignored.
const snippetVars = "ctx context.Context, t *testing.T, p, producer *client.Producer, m, message *client.Message, r client.SendResult, servers client.Option"

var goCode = regexp.MustCompile("(?s)```go\n(.*?)```")

// The Go code in the documentation uses package client as it is.
func TestGoCodeInDocumentation(t *testing.T) {
	t.Parallel()
	pages, _ := filepath.Glob("../../docs/*/*.md")
	exports := exportFiles(t)
	found := 0
	for _, page := range append(pages, "../../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, code := range goCode.FindAllStringSubmatch(string(text), -1) {
			found++
			for _, err := range checkSnippet(exports, code[1]) {
				t.Errorf("%s: %v in:\n%s", page, err, code[1])
			}
		}
	}
	if found == 0 {
		t.Error("no Go code found")
	}
	if errs := checkSnippet(exports, "p.Send(ctx, &client.Message{NoSuchField: 1})\n...\nclient.NoSuchFunction()"); len(errs) != 2 {
		t.Errorf("errors in wrong code: %v, want 2", errs)
	}
}

// exportFiles returns the files with the declarations of the packages that the SDK uses, by import path.
func exportFiles(t *testing.T) map[string]string {
	t.Helper()
	out, err := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "../../client/...", "log", "os/signal", "testing").Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if path, file, _ := strings.Cut(strings.TrimSpace(line), " "); file != "" {
			files[path] = file
		}
	}
	return files
}

// checkSnippet returns the errors of a program or of statements, in which "..." stands for omitted lines.
func checkSnippet(exports map[string]string, code string) (errs []error) {
	if !strings.HasPrefix(code, "package ") {
		var b strings.Builder
		fmt.Fprint(&b, "package p\n")
		for _, path := range snippetImports {
			fmt.Fprintf(&b, "import %q\n", path)
		}
		code = fmt.Sprintf("%sfunc _(%s) {\n{\n%s\n}\n}\n", b.String(), snippetVars, strings.ReplaceAll(code, "\n...\n", "\n"))
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "snippet.go", code, 0)
	if err != nil {
		return []error{err}
	}
	config := types.Config{
		Importer: importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }),
		Error: func(err error) {
			var e types.Error
			isName := errors.As(err, &e) && strings.HasPrefix(e.Msg, "undefined: ") && !strings.Contains(e.Msg, ".")
			if !e.Soft && !isName { // soft: unused variables and imports
				errs = append(errs, errors.New(e.Msg))
			}
		},
	}
	_, _ = config.Check("p", files, []*ast.File{file}, nil)
	return errs
}
