// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/render"
)

// Clients choose their ids, and servers the texts of errors. Neither may control the terminal or forge lines.
func TestTextsFromClientsAreEscaped(t *testing.T) {
	t.Parallel()
	var out, errOut bytes.Buffer
	list := render.Table{Head: []string{"MEMBER", "ADDRESS"}}
	list.Add("a\x1b[2J\nb", "c\td")
	if err := list.Print(&out); err != nil {
		t.Fatal(err)
	}
	if want := "MEMBER         ADDRESS\n\"a\\x1b[2J\\nb\"  \"c\\td\"\n"; out.String() != want {
		t.Errorf("a table: %q, want %q", out.String(), want)
	}
	if code := Run(t.Context(), []string{"topic", "make\x1b[2J"}, strings.NewReader(""), &out, &errOut); code != exitUsage || strings.Contains(errOut.String(), "\x1b") {
		t.Errorf("an error: exit %d, %q", code, errOut.String())
	}
}
