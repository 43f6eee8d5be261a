// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package datasettings

import (
	"os"
	"strings"
	"testing"
)

func TestOnlyChosenValuesOfRocketMQAreInherited(t *testing.T) {
	t.Parallel()
	for master, want := range map[string]string{
		"holdUnreadMessages=false":                          "holdUnreadMessages=true",
		"defaultSettings=rocketmq holdUnreadMessages=false": "holdUnreadMessages=true defaultSettings=safe",
		"defaultSettings=safe holdUnreadMessages=false":     "holdUnreadMessages=false",
	} {
		b := newBroker(t, "")
		b.copies(parse(master))
		if err := b.Component().Lacks(); err != nil {
			t.Errorf("%s: the copy lacks: %v", master, err)
		}
		b.start("")
		b.has(master, want)

		b.deps.Root = t.TempDir()
		b.deps.Seed = parse(master)
		b.start("")
		b.has("as a mirror of "+master, want)
	}
}

// The previous release removes unread messages from a store without the mark.
func TestEachStoreGetsTheMark(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(newBroker(t, "").path())
	if err != nil || !strings.Contains(string(content), `"defaultSettings":"safe"`) {
		t.Errorf("the file has %s, error %v", content, err)
	}
}
