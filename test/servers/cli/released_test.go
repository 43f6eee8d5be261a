// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestClusterDescribeShowsTheFormats(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	if got := must(t, c, "", "cluster", "describe", "-o", "json"); !strings.Contains(got, `"dataFormat":11,"storedDataFormat":2,"lowestDataFormat":11`) {
		t.Errorf("cluster describe: %s", got)
	}
}

func TestNewerDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	if err := os.MkdirAll(filepath.Join(data, "store", "commitlog"), 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(data, "store", "formatVersion"), "99\n")
	for _, args := range [][]string{
		quiet(t, "server", "--data", data), quiet(t, "broker", "--data", data), {"verify", data}, {"verify", "--rebuild-all", data},
		{"dump", "commitlog", data}, {"dump", "config", data},
		{"doctor", "--data", data, "--nameserver-listen", "127.0.0.1:0", "--broker-listen", "127.0.0.1:0", "--http-listen", ""},
	} {
		if code, out, errOut := runProgram(t, nil, args...); code != exitFailed || !strings.Contains(out+errOut, "has format 99, and this binary understands formats up to") {
			t.Errorf("%v: exit %d, %s%s", args, code, out, errOut)
		}
	}
	if files, err := filepath.Glob(filepath.Join(data, "*", "*")); err != nil || len(files) != 2 {
		t.Errorf("the directory has changed: %v, %v", files, err)
	}
}
