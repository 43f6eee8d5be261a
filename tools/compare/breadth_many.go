// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// This file has the loads of the cells with very many queues. They send raw requests.

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	liteTopics, liteMessages = 1000, 30 // The second number is for each lite topic.
	partSize                 = 500      // is the number of topics in a request, and of lite topics of a client
)

// rawClient sends requests to the broker of a server.
type rawClient struct {
	*server
	conn *admin.Conn
}

// raw returns a step that has a rawClient.
func raw(f func(c rawClient) (int, error)) step {
	return func(s *server) (int, error) {
		conn, err := admin.New(admin.Config{NameServers: []string{s.nameServer}, Timeout: patience})
		if err != nil {
			return 0, err
		}
		defer conn.Close()
		return f(rawClient{s, conn})
	}
}

// ask sends a request whose header has pairs of names and values.
func (c rawClient) ask(code int32, body []byte, fields ...any) (*remoting.Command, error) {
	req := &remoting.Command{Code: code, Body: body}
	for pair := range slices.Chunk(fields, 2) {
		req.Fields.Add(fmt.Sprint(pair[0]), fmt.Sprint(pair[1]))
	}
	return c.conn.Ask(c.ctx, c.addr(brokerPort), req)
}

func (c rawClient) askJSON(code int32, body any) error {
	text, err := json.Marshal(body)
	if err == nil {
		_, err = c.ask(code, text)
	}
	return err
}

func (c rawClient) send(topic string, queue int, properties, body string) error {
	_, err := c.ask(protocol.SendMessageV2, []byte(body), "a", "compare", "b", topic, "c", "TBW102", "d", 4, "e", queue,
		"f", 0, "g", time.Now().UnixMilli(), "h", 0, "i", properties)
	return err
}

// each calls f with the numbers below count, 32 at a time.
func each(count int, f func(i int) error) error {
	var all errgroup.Group
	all.SetLimit(32)
	for i := range count {
		all.Go(func() error { return f(i) })
	}
	return all.Wait()
}

// leaveUnread creates many topics with a message in each queue, and gives each topic a group that has read nothing.
func leaveUnread(c rawClient) (int, error) {
	const queues = 4
	var topics []map[string]any
	groups := "groups:\n"
	for i := range manyTopics {
		topics = append(topics, map[string]any{"topicName": fmt.Sprint("t", i), "readQueueNums": queues, "writeQueueNums": queues, "perm": 6})
		groups += fmt.Sprintf("  - name: g%d\n", i)
	}
	for part := range slices.Chunk(topics, partSize) {
		if err := c.askJSON(protocol.UpdateAndCreateTopicList, map[string]any{"topicConfigList": part}); err != nil {
			return 0, err
		}
	}
	if err := os.WriteFile(filepath.Join(c.dir, "groups.yaml"), []byte(groups), 0o644); err != nil {
		return 0, err
	}
	if _, err := c.run(`"$G" cluster apply groups.yaml >applied`); err != nil {
		return 0, err
	}
	return 0, each(queues*manyTopics, func(i int) error {
		topic := fmt.Sprint("t", i/queues)
		if err := c.send(topic, i%queues, "", "unread"); err != nil {
			return err
		}
		_, err := c.ask(protocol.UpdateConsumerOffset, nil,
			"consumerGroup", fmt.Sprint("g", i/queues), "topic", topic, "queueId", i%queues, "commitOffset", 0)
		return err
	})
}

// liteBody matches the body of a message of fillLite, which names its lite topic and its offset there.
var liteBody = regexp.MustCompile(`<lite (\d+) (\d+)>`)

// fillLite creates a parent topic and a group of the same name, and gives each lite topic its messages.
func fillLite(c rawClient) (int, error) {
	_, err := c.run(`"$G" topic create $NEW --attribute message.type=LITE && "$G" group create $NEW --attribute lite.bind.topic=$NEW`)
	for offset := 0; offset < liteMessages && err == nil; offset++ {
		err = each(liteTopics, func(i int) error {
			return c.send(c.fresh(), i%8, fmt.Sprintf("__LITE_TOPIC\x01%d\x02", i), fmt.Sprintf("<lite %d %d>", i, offset))
		})
	}
	return 0, err
}

// drainLite consumes the messages of fillLite, with one client for each part of the lite topics.
func drainLite(c rawClient) (int, error) {
	var count atomic.Int64
	err := each(liteTopics/partSize, func(part int) error {
		s := protocol.LiteSubscription{Action: protocol.LiteReplace, ClientID: fmt.Sprint("compare@", part), Group: c.fresh(), Topic: c.fresh()}
		for i := range partSize {
			s.LiteTopics = append(s.LiteTopics, fmt.Sprint(part*partSize+i))
		}
		subscribe := func() error {
			return c.askJSON(protocol.LiteSubscriptionCtl, protocol.LiteSubscriptions{Subscriptions: []protocol.LiteSubscription{s}})
		}
		if err := subscribe(); err != nil {
			return err
		}
		for left := partSize * liteMessages; left > 0; {
			n, err := c.popLite(s.ClientID)
			if err != nil {
				return fmt.Errorf("%d messages are missing: %w", left, err)
			}
			left -= n
			count.Add(int64(n))
		}
		s.Action = protocol.LiteRemoveAll
		return subscribe()
	})
	return int(count.Load()), err
}

// popLite receives and acknowledges some messages, and returns their number.
func (c rawClient) popLite(client string) (int, error) {
	const invisible = 600_000
	resp, err := c.ask(protocol.PopLiteMessage, nil, "clientId", client, "consumerGroup", c.fresh(), "topic", c.fresh(),
		"maxMsgNum", 32, "invisibleTime", invisible, "pollTime", 5000)
	if err != nil {
		return 0, err
	}
	bodies := liteBody.FindAllStringSubmatch(string(resp.Body), -1)
	return len(bodies), each(len(bodies), func(i int) error {
		liteTopic, offset := bodies[i][1], bodies[i][2]
		receipt := fmt.Sprintf("0 %s %d 999 0 broker-a 0 %s", resp.Fields.Text("popTime"), invisible, offset)
		_, err := c.ask(protocol.AckMessage, nil, "consumerGroup", c.fresh(), "topic", c.fresh(), "liteTopic", liteTopic,
			"queueId", 0, "offset", offset, "extraInfo", receipt)
		return err
	})
}
