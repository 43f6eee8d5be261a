// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"strings"
	"testing"
)

func TestAllServersHaveTheSameDefaults(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"server", "server -n 127.0.0.1:1", "broker"} {
		got := printed(t, append(strings.Fields(args), "--print-config", "--data", t.TempDir())...)
		if got.code != exitOK || !strings.Contains(got.out, "\nholdUnreadMessages=true\n") {
			t.Errorf("%s: exit code %d, and unread messages are not held: %s", args, got.code, got.err)
		}
	}
}

func TestAskingForRocketMQsDefaultsNamesTheBlock(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"server --set defaultSettings=rocketmq", "broker --set defaultSettings=rocketmq"} {
		got := printed(t, append(strings.Fields(args), "--print-config", "--data", t.TempDir())...)
		if got.code == exitOK || !strings.Contains(got.err, `the block "RocketMQ's values"`) {
			t.Errorf("%s: exit code %d: %s", args, got.code, got.err)
		}
	}
}
