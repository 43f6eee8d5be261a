// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package datasettings

import (
	"os"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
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

func TestDefaultDeadlineOfThePreviousReleaseIsNotInherited(t *testing.T) {
	t.Parallel()
	b := newBroker(t, "")
	format, err := dataformat.Open(dataformat.Options{FS: b.deps.FS, Root: b.deps.Root})
	if err != nil {
		t.Fatal(err)
	}
	b.deps.Format = format
	b.start("")
	master := parse("defaultSettings=safe unreadReservedTime=336")
	b.copies(master)
	b.has("during the upgrade", "unreadReservedTime=0")
	format.Finish(dataformat.V11)
	b.copies(master)
	b.has("after the upgrade", "unreadReservedTime=336")
}

// The previous release removes unread messages from a store without the mark.
func TestEachStoreGetsTheMark(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(newBroker(t, "").path())
	if err != nil || !strings.Contains(string(content), `"defaultSettings":"safe"`) {
		t.Errorf("the file has %s, error %v", content, err)
	}
}
