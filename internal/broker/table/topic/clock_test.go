// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"testing"
	"time"
)

func TestChangeAfterTheClockWasSetBackSurvivesACrash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ahead := options(t, dir)
	ahead.Now = func() time.Time { return time.Now().Add(time.Hour) }
	table := open(t, ahead)
	update(t, table, config("Before", 3), "")
	if err := table.Close(); err != nil {
		t.Fatal(err)
	}
	update(t, open(t, options(t, dir)), config("After", 3), "")
	if open(t, options(t, copyFolder(t, dir))).Get("After") == nil {
		t.Error("the topic is lost")
	}
}
