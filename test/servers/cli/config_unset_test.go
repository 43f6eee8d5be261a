// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestConfigUnset(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	must(t, c, "", "config", "set", "maxMessageSize=1000")
	runSteps(t, c, []step{
		{"one broker", "config unset maxMessageSize --broker broker-b", []string{"=4194304, was 1000"}, ""},
		{"all", "config unset maxMessageSize", []string{"=4194304, was 1000", "=4194304, was 4194304"}, ""},
		{"with a value", "config unset maxMessageSize=1", nil, "without a value"},
		{"misspelt", "config unset maxMesageSize", nil, "did you mean maxMessageSize"},
		{"the role", "config unset brokerRole", nil, "cannot be unset"},
		{"a fixed setting", "config unset brokerConfigPath", nil, "cannot be changed by a request"},
	})
}
