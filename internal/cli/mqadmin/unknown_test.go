// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
)

func TestCommandsForACLFilesNameReplacements(t *testing.T) {
	t.Parallel()
	err := Run(t.Context(), nil, []string{"updateAclConfig", "--secretKey", "hidden"}, io.Discard)
	if !errors.Is(err, ErrUsage) || !strings.HasSuffix(err.Error(), changeAccounts) {
		t.Errorf("got %v, want the replacement", err)
	}
	page, err := os.ReadFile("../../../docs/rocketmq/mqadmin.md")
	if err != nil {
		t.Fatal(err)
	}
	for name := range replacements {
		if !strings.Contains(strings.ToLower(string(page)), "`"+name+"`") {
			t.Errorf("mqadmin.md lacks %s", name)
		}
	}
}
