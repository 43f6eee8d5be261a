// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var (
	// codeDeclaration matches the name and the number of a constant in package protocol.
	codeDeclaration = regexp.MustCompile(`(?m)^\t(\w+) +int32 = (-?\d+)`)
	// codeUse matches a name of package protocol, or a code of the gRPC protocol.
	codeUse = regexp.MustCompile(`\b(?:protocol\.|pb\.Code_)\w+`)
)

// Each response code that the source of the servers names has a row with the right number, on the page for users or
// on that of the controllers.
func TestResponseCodesPageIsComplete(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/response-codes.md")
	if err != nil {
		t.Fatal(err)
	}
	ofControllers, err := os.ReadFile("../../docs/internals/controller-codes.md")
	if err != nil {
		t.Fatal(err)
	}
	page = append(page, ofControllers...)
	rows := responseCodeRows(t)
	// These packages only read responses, also those of RocketMQ's servers.
	tools := []string{"admin", "cli", "console", "testcluster"}
	used := map[string]string{} // by the beginning of a row: a file that uses the code
	err = fs.WalkDir(os.DirFS("../../internal"), ".", func(path string, _ fs.DirEntry, err error) error {
		if slices.Contains(tools, path) {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile("../../internal/" + path)
		for _, name := range codeUse.FindAllString(string(source), -1) {
			if row, ok := rows[name]; ok {
				used[row] = path
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(used) < 60 {
		t.Errorf("found only %d response codes in the source", len(used))
	}
	for row, path := range used {
		if !strings.Contains(string(page), row) {
			t.Errorf("%s uses a code that docs/reference/response-codes.md lacks: add the row %s", path, row)
		}
	}
}

// responseCodeRows returns the beginning of the table row of each response code, by the code's name in Go source.
func responseCodeRows(t *testing.T) map[string]string {
	t.Helper()
	const format = "| %d | `%s` |"
	rows := map[string]string{}
	for name, code := range pb.Code_value {
		rows["pb.Code_"+name] = fmt.Sprintf(format, code, name)
	}
	source, err := os.ReadFile("../../internal/wire/protocol/codes.go")
	if err != nil {
		t.Fatal(err)
	}
	_, declarations, _ := strings.Cut(string(source), "These are the response codes")
	for _, match := range codeDeclaration.FindAllStringSubmatch(declarations, -1) {
		code, err := strconv.ParseInt(match[2], 10, 32)
		if err != nil {
			t.Fatal(err)
		}
		rows["protocol."+match[1]] = fmt.Sprintf(format, code, protocol.ResponseName(int32(code)))
	}
	return rows
}
