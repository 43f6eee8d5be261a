// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

func TestUnsignedOffsetsOfTheCppClient(t *testing.T) {
	t.Parallel()
	const state = `{"mqTable":{{"brokerName":"b","queueId":0,"topic":"t"}:{"commitOffset":"18446744073709551615",
		"cachedMsgMinOffset":18446744073709551614,"cachedMsgMaxOffset":"9223372036854775807","locked":true}}}`
	var info ConsumerRunningInfo
	err := javajson.Unmarshal([]byte(state), &info)
	want := ProcessQueueInfo{CommitOffset: -1, CachedMsgMinOffset: -2, CachedMsgMaxOffset: 1<<63 - 1, Locked: true}
	if got := info.MQTable[MessageQueue{BrokerName: "b", Topic: "t"}]; err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
}
