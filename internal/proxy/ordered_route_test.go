// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestKeysStayWithLostOrClosedGroup(t *testing.T) {
	t.Parallel()
	routeOf := func(order string, groups ...string) *topicRoute {
		data := &protocol.TopicRouteData{OrderTopicConf: order}
		for _, group := range groups {
			perm := int32(protocol.PermReadWrite)
			name, closed := strings.CutPrefix(group, "closed ")
			if closed {
				perm = protocol.PermRead
			}
			data.BrokerDatas = append(data.BrokerDatas, protocol.BrokerData{BrokerName: name, BrokerAddrs: map[int64]string{protocol.MasterID: name + ":1"}})
			data.QueueDatas = append(data.QueueDatas, protocol.QueueData{BrokerName: name, Perm: perm, ReadQueueNums: 4, WriteQueueNums: 4})
		}
		return newTopicRoute(data, func(string, string) *remote { return new(remote) })
	}
	before := routeOf("", "a", "b")
	for i := range 100 {
		during := routeOf("a:4;b:4", "b")
		if i%2 == 1 {
			during = routeOf("a:4;b:4", "closed a", "b")
		}
		group, id, _ := before.queueOfKey(strconv.Itoa(i))
		if nowGroup, nowID, _ := during.queueOfKey(strconv.Itoa(i)); nowGroup != group || nowID != id {
			t.Fatalf("key %d has moved from %s:%d to %s:%d", i, group, id, nowGroup, nowID)
		}
		if next, _, _ := during.nextQueue(nil); next != "b" {
			t.Fatalf("a message without a key goes to %s", next)
		}
	}
}
