// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// Many queues: -n of them, either in topics T0, T1, ... with -queues each, or as lite topics 0, 1, ... of the topic T. The body of a message
// is the number of its queue and its offset there. The consumer group has the name T, too.

import (
	"encoding/json"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
)

var (
	lite = flag.Bool("lite", false, "fill, drain: lite topics instead of ordinary queues")
	from = flag.Int("from", 0, "fill, drain: first offset in each queue; with 0, fill creates the topics and the group")
	to   = flag.Int("to", 1, "fill, drain: offset behind the last one")
)

const partSize = 500 // topics in a request, and lite topics of a client

type object = map[string]any

func jsonRequest(code int, body object) request {
	b, _ := json.Marshal(body)
	return request{code: code, body: b}
}

func topicOf(queue int) string { return *topic + strconv.Itoa(queue / *queues) }

// inParts calls do for ranges of the queues, on -conns connections at a time.
func inParts(do func(l *link, first, end int)) {
	var workers sync.WaitGroup
	for c := range *conns {
		workers.Go(func() {
			l := connect(*addr)
			defer l.Close()
			for first := c * partSize; first < *count; first += *conns * partSize {
				do(l, first, min(first+partSize, *count))
			}
		})
	}
	workers.Wait()
}

func createMany() {
	l := connect(*addr)
	defer l.Close()
	config := func(name string, attributes object) object {
		return object{"topicName": name, "readQueueNums": *queues, "writeQueueNums": *queues, "perm": 6, "attributes": attributes}
	}
	group := object{"groupName": *topic, "consumeEnable": true, "retryQueueNums": 1, "retryMaxTimes": 16}
	var topics []object
	if *lite {
		topics, group["attributes"] = append(topics, config(*topic, object{"+message.type": "LITE"})), object{"+lite.bind.topic": *topic}
	}
	for q := 0; !*lite && q < *count; q += *queues {
		topics = append(topics, config(topicOf(q), object{}))
	}
	for i := 0; i < len(topics); i += partSize {
		l.call(jsonRequest(18, object{"topicConfigList": topics[i:min(i+partSize, len(topics))]}))
	}
	l.call(jsonRequest(200, group))
}

// fill gives each queue one message before any gets the next.
func fill() {
	if *from == 0 {
		createMany()
	}
	c0 := cpu()
	for offset := *from; offset < *to; offset++ {
		inParts(func(l *link, first, end int) {
			q := first - 1
			l.stream(func() (request, bool) {
				q++
				body := fmt.Append(nil, q, offset)
				if *lite {
					return sendRequest(*topic, q%*queues, "__LITE_TOPIC\x01"+strconv.Itoa(q)+"\x02", body), q < end
				}
				return sendRequest(topicOf(q), q%*queues, "", body), q < end
			})
		})
	}
	total := *count * (*to - *from)
	fmt.Printf("fill total=%d server_cpu_us_per_msg=%.2f\n", total, (cpu()-c0)/float64(total)*1e6)
}

// drain consumes all queues, and leaves the group at their ends. A message counts if it comes in its turn.
func drain() {
	c0, got, total := cpu(), make([]int, *count), *count*(*to-*from)
	var found atomic.Int64
	inParts(func(l *link, first, end int) {
		left := (end - first) * (*to - *from)
		take := func(body []byte) (q, offset int) {
			if _, err := fmt.Sscan(string(body), &q, &offset); err == nil && q >= first && q < end && offset == *from+got[q] && offset < *to {
				got[q]++
				left--
				found.Add(1)
			}
			return q, offset
		}
		if *lite {
			popLite(l, first, end, take, &left)
			return
		}
		for q := first; q < end; q++ {
			for offset := strconv.Itoa(*from); ; {
				rp := l.call(pullRequest(*topic, topicOf(q), q%*queues, offset, 0), 19, 21)
				if offset = rp.Ext["nextBeginOffset"]; rp.Code != 0 {
					break
				}
				for body := range bodies(rp.Body) {
					take(body)
				}
			}
		}
	})
	if missing := total - int(found.Load()); missing > 0 {
		fatal(missing, "of", total, "messages are missing")
	}
	fmt.Printf("drain total=%d server_cpu_us_per_msg=%.2f\n", total, (cpu()-c0)/float64(total)*1e6)
}

// popLite is a client that subscribes to some lite topics, pops until none of their messages is left or none comes, acknowledges, and leaves.
func popLite(l *link, first, end int, take func([]byte) (q, offset int), left *int) {
	client := "rmqload@" + strconv.Itoa(first)
	var names []string
	for q := first; q < end; q++ {
		names = append(names, strconv.Itoa(q))
	}
	subscribe := func(action string) {
		l.call(jsonRequest(200071, object{"subscriptionSet": []object{{"action": action, "clientId": client, "group": *topic, "topic": *topic, "liteTopicSet": names}}}))
	}
	subscribe("COMPLETE_ADD")
	defer subscribe("COMPLETE_REMOVE")
	for *left > 0 {
		rp := l.call(request{200070, [][2]string{{"clientId", client}, {"consumerGroup", *topic}, {"topic", *topic}, {"maxMsgNum", strconv.Itoa(*maxMsgs)},
			{"invisibleTime", "600000"}, {"pollTime", "5000"}}, nil}, 19, 210)
		if len(rp.Body) == 0 {
			return
		}
		var acks []request
		for body := range bodies(rp.Body) {
			q, offset := take(body)
			acks = append(acks, request{200051, [][2]string{{"consumerGroup", *topic}, {"topic", *topic}, {"liteTopic", strconv.Itoa(q)}, {"queueId", "0"},
				{"offset", strconv.Itoa(offset)}, {"extraInfo", fmt.Sprintf("0 %s 600000 999 0 broker-a 0 %d", rp.Ext["popTime"], offset)}}, nil})
		}
		l.stream(func() (r request, ok bool) {
			if ok = len(acks) > 0; ok {
				r, acks = acks[0], acks[1:]
			}
			return r, ok
		})
	}
}
