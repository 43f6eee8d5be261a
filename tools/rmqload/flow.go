// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"bytes"
	"fmt"
	"regexp"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// settleTime is waited before the CPU time is read: indexes and replicas do a part of their work after the answer.
const settleTime = 600 * time.Millisecond

var masterInRoute = regexp.MustCompile(`[{,]"?0"?:"([^"]+)"`) // Java writes these keys without quotes

// flow sends to all masters of a topic, while the group bench-flow follows each queue with held pulls. It ends when the group has
// received as many messages as were sent.
func flow() {
	debug.SetGCPercent(800) // the load shares the cores with the servers
	masters := masterInRoute.FindAllSubmatch(call(*ns, 105, [][2]string{{"topic", *topic}}, nil).Body, -1)
	if len(masters) == 0 {
		fatal("topic", *topic, "has no master")
	}
	var sent, received, pulls, busy atomic.Int64
	for _, master := range masters {
		for q := range *queues {
			l := connect(string(master[1]))
			offset := l.call(request{30, [][2]string{{"topic", *topic}, {"queueId", strconv.Itoa(q)}}, nil}).Ext["offset"]
			go func() {
				for {
					rp := l.call(pullRequest("bench-flow", *topic, q, offset, 15000), 19, 20)
					offset = rp.Ext["nextBeginOffset"]
					pulls.Add(1)
					for range bodies(rp.Body) {
						received.Add(1)
					}
				}
			}()
		}
	}
	body := bytes.Repeat([]byte("m"), *size)
	var senders sync.WaitGroup
	t0, c0 := time.Now(), cpu()
	for c := range *conns {
		l, turn := connect(string(masters[c%len(masters)][1])), c
		senders.Go(func() {
			busy.Add(l.stream(func() (request, bool) {
				if time.Since(t0).Seconds() >= *secs || *count > 0 && sent.Load() >= int64(*count) {
					return request{}, false
				}
				turn++
				return sendRequest(*topic, turn%*queues, "KEYS\x01key-"+strconv.FormatInt(sent.Add(1), 10)+"\x02TAGS\x01TagA\x02", body), true
			}))
		})
	}
	senders.Wait()
	for end := time.Now().Add(30 * time.Second); received.Load() < sent.Load() && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	took, n := time.Since(t0).Seconds(), float64(sent.Load())
	time.Sleep(settleTime)
	if received.Load() != sent.Load() || n == 0 {
		fatal(sent.Load(), "messages were sent, and", received.Load(), "received")
	}
	fmt.Printf("flow masters=%d conns=%d depth=%d size=%d secs=%.1f total=%.0f msgs_per_s=%.0f busy=%d msgs_per_pull=%.1f server_cpu_us_per_msg=%.2f\n",
		len(masters), *conns, *depth, *size, took, n, n/took, busy.Load(), n/float64(pulls.Load()), (cpu()-c0)/n*1e6)
}
