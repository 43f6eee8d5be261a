// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/bench"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// Scripts see from the exit code that some messages have failed.
func TestBenchFailsIfSomeMessagesFail(t *testing.T) {
	t.Parallel()
	for _, r := range []bench.Result{
		{Kind: "produce", Messages: 5, Failed: map[string]int64{"TOPIC_NOT_EXIST (17)": 1}, FirstFailure: "deleted"},
		{Kind: "produce", Messages: 5, Lost: 1},
	} {
		var out bytes.Buffer
		cmd := newBenchProduce()
		cmd.SetOut(&out)
		if err := printBench(cmd, &render.Format{}, &r, nil); err == nil || out.Len() == 0 {
			t.Errorf("%+v: error %v, printed %q", r, err, out.String())
		}
	}
}

func TestBenchSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"produce", "-n", "127.0.0.1:1"}, exitFailed, "no name server answers at 127.0.0.1:1"},
		{[]string{"produce", "--broker", "127.0.0.1:1"}, exitFailed, "127.0.0.1:1"},
		{[]string{"produce", "--depth", "0"}, exitUsage, "depth 0"},
		{[]string{"verify", "--kinds", "plain,plain"}, exitUsage, "unknown or repeated"},
		{[]string{"verify", "--rate", "0"}, exitUsage, "want 1 to"},
		{[]string{"verify", "--wait", "1s"}, exitUsage, "at least 10s"},
		{[]string{"produce", "a", "b"}, exitUsage, `unexpected argument "b"`},
		{[]string{"consume", "--follow", "--until-end"}, exitUsage, "cannot both follow new messages and stop at the end"},
	} {
		var out, errOut bytes.Buffer
		code := Run(t.Context(), append([]string{"bench"}, row.args...), nil, &out, &errOut)
		if code != row.code || !strings.Contains(errOut.String(), row.says) || out.Len() > 0 {
			t.Errorf("%v: exit code %d, %q; want %d and %q", row.args, code, errOut.String(), row.code, row.says)
		}
	}
}
