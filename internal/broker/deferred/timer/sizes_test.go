// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"maps"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

func TestSizesLeaveOutCancelledMessagesAndDeletedTopics(t *testing.T) {
	t.Parallel()
	now := int64(begin)
	x := openIndex(t, faultfs.NewDisk(), &fakeLog{}, &now)
	entry := func(topic int32, physical int64) *Entry {
		e := newEntry(begin+5000, physical)
		e.TopicHash, e.Size = topic, 100
		return e
	}
	want := func(since, sizes map[int32]int64) {
		t.Helper()
		if got := x.Sizes(since); !maps.Equal(got, sizes) {
			t.Errorf("sizes %v, want %v", got, sizes)
		}
	}
	for i := range int64(4) {
		must(t, x.Add(entry(1, 100*i)))
	}
	want(nil, map[int32]int64{1: 400})
	must(t, x.Add(entry(2, 400)))
	must(t, x.Add(entry(2, 500)))
	cancellation := entry(2, 600)
	cancellation.Delete = true
	must(t, x.AddCancel(cancellation))
	want(nil, map[int32]int64{1: 400, 2: 100})
	want(map[int32]int64{1: 300}, map[int32]int64{1: 100, 2: 100})
}
