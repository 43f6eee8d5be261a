// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"strconv"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestKeysStayWithLostGroup(t *testing.T) {
	t.Parallel()
	routeOf := func(order string, groups ...string) *topicRoute {
		data := &protocol.TopicRouteData{OrderTopicConf: order}
		for _, name := range groups {
			data.BrokerDatas = append(data.BrokerDatas, protocol.BrokerData{BrokerName: name, BrokerAddrs: map[int64]string{protocol.MasterID: name + ":1"}})
			data.QueueDatas = append(data.QueueDatas, protocol.QueueData{BrokerName: name, Perm: protocol.PermReadWrite, ReadQueueNums: 4, WriteQueueNums: 4})
		}
		return newTopicRoute(data, func(string, string) *remote { return new(remote) })
	}
	before, during := routeOf("", "a", "b"), routeOf("a:4;b:4", "b")
	for i := range 50 {
		group, id, _ := before.queueOfKey(strconv.Itoa(i))
		if nowGroup, nowID, _ := during.queueOfKey(strconv.Itoa(i)); nowGroup != group || nowID != id {
			t.Fatalf("key %d has moved from %s:%d to %s:%d", i, group, id, nowGroup, nowID)
		}
		if next, _, _ := during.nextQueue(nil); next != "b" {
			t.Fatalf("a message without a key goes to %s", next)
		}
	}
}
