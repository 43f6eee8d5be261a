// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestClusterDefaults(t *testing.T) {
	t.Parallel()
	const refused = "Consumers with an SQL92 filter are refused."
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	runSteps(t, c, []step{
		{"before", "cluster defaults describe", []string{"has RocketMQ's defaults", refused, "cluster defaults adopt"}, ""},
		{"a dry run", "cluster defaults adopt --dry-run", []string{"has RocketMQ's defaults"}, ""},
		{"the built-in value is given", "config set enablePropertyFilter=false", []string{"=false"}, ""},
		{"adopt", "cluster defaults adopt", []string{"has the safe defaults", refused, "config unset"}, ""},
		{"origins", "config get --origin -o json enablePropertyFilter recallMessageEnable", []string{
			`"origins":{"enablePropertyFilter":"set","recallMessageEnable":"safe default"}`,
			`"settings":{"enablePropertyFilter":"false","recallMessageEnable":"true"}`,
		}, ""},
		{"unset", "config unset enablePropertyFilter", []string{"=true, was false"}, ""},
		{"no risk is left", "cluster defaults describe -o json", []string{`"defaults":"safe","risks":[]`}, ""},
		{"the marker", "config unset defaultSettings", nil, "cannot be unset"},
		{"revert", "cluster defaults revert --yes", []string{"has RocketMQ's defaults", refused}, ""},
	})
}

func TestDefaultsOfNewServerAreShown(t *testing.T) {
	t.Parallel()
	const safe = "# default: safe defaults\nrecallMessageEnable=true\n"
	for args, want := range map[string]string{
		"server":                                 safe,
		"server --defaults rocketmq":             "\nrecallMessageEnable=false\n",
		"server --set recallMessageEnable=false": "# flag: --set\nrecallMessageEnable=false\n",
		"server -n 127.0.0.1:1":                  "\nrecallMessageEnable=false\n",
		"server -n 127.0.0.1:1 --defaults safe":  safe,
		"server -n 127.0.0.1:9876":               safe,
		"broker":                                 "\nrecallMessageEnable=false\n",
	} {
		got := printed(t, append(strings.Fields(args), "--print-config", "--data", t.TempDir())...)
		if got.code != exitOK || !strings.Contains(got.out, want) {
			t.Errorf("%s: exit code %d, and the output lacks %q", args, got.code, want)
		}
	}
}
