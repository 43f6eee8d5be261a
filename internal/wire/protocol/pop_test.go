// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestReceiptHandleText(t *testing.T) {
	t.Parallel()
	want := protocol.ReceiptHandle{StartOffset: 3, PopTime: 1700, InvisibleTime: 60, ReviveQueue: 999, Retry: protocol.RetriedV2, Broker: "b", QueueID: 1, Offset: 4, PhysicalOffset: 77}
	for _, text := range []string{"3 1700 60 999 2 b 1 4 77", "3 1700 60 999 2 b 1 4 77 12"} {
		if got, err := protocol.ParseReceiptHandle(text); got != want || err != nil {
			t.Errorf("%q gives %+v, %v", text, got, err)
		}
	}
	if topic := want.StoredTopic("g", "t"); topic != "%RETRY%g+t" {
		t.Errorf("stored in %s", topic)
	}
	for _, text := range []string{"", "garbage", "3 1700 60 999 2 b 1", "3 1700 60 999 3 b 1 4", "3 1700 60 999 0  1 4", "3 x 60 999 0 b 1 4", "3 1 60 0 0 b 4294967296 4"} {
		if _, err := protocol.ParseReceiptHandle(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestPopResponseLists(t *testing.T) {
	t.Parallel()
	popped := func(queue int32, start, offset int64, redeliveries int32) protocol.PoppedMessage {
		return protocol.PoppedMessage{Redeliveries: redeliveries, Handle: protocol.ReceiptHandle{
			StartOffset: start, PopTime: 5, InvisibleTime: 6, ReviveQueue: 999, Broker: "b", QueueID: queue, Offset: offset, PhysicalOffset: -1}}
	}
	messages := []protocol.PoppedMessage{popped(1, 7, 7, 2), popped(1, 7, 9, 0), popped(11, 0, 0, 1)}
	r := protocol.PopResponse{PopTime: 5, InvisibleTime: 6, ReviveQueue: 999}
	r.SetHandles(messages)
	if r.StartOffsetInfo != "0 1 7;0 11 0" || r.MsgOffsetInfo != "0 1 7,9;0 11 0" || r.OrderCountInfo != "0 qo1%7 2;0 1 0;0 qo11%0 1;0 11 1" {
		t.Errorf("lists: %+v", r)
	}
	for _, want := range messages {
		if got, err := r.Handle("b", protocol.NotRetried, want.Handle.QueueID, want.Handle.Offset, ""); got != want || err != nil {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
}

func FuzzReceiptHandle(f *testing.F) {
	f.Add("3 1700 60 999 2 b 1 4 77")
	f.Add("0 qo1%7 2;0 1 0")
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = (&protocol.PopResponse{StartOffsetInfo: text, OrderCountInfo: text}).Handle("b", protocol.NotRetried, 1, 7, "")
		if h, err := protocol.ParseReceiptHandle(text); err == nil {
			if again, err := protocol.ParseReceiptHandle(h.String()); again != h || err != nil {
				t.Fatalf("%+v becomes %+v, %v", h, again, err)
			}
		}
	})
}
