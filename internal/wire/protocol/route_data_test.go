// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "testing"

func FuzzOrderConf(f *testing.F) {
	for _, seed := range []string{"", "a:4;b:8", " a : 4 ;:3;c;d:x;e:-5", "a:2147483647;b:2147483647;c:1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, conf string) {
		r := TopicRouteData{QueueDatas: ParseOrderConf(conf)}
		before, all := append([]QueueData(nil), r.QueueDatas...), 0
		left := r.LimitQueues()
		for i, q := range r.QueueDatas {
			if q.BrokerName == "" || q.WriteQueueNums > before[i].WriteQueueNums {
				t.Fatalf("%+v of %+v", q, before[i])
			}
			left -= int(before[i].WriteQueueNums - q.WriteQueueNums)
			all += int(max(q.WriteQueueNums, 0))
		}
		if all > MaxQueues || left != 0 {
			t.Fatalf("%d queues, %d more left out than said", all, -left)
		}
	})
}
