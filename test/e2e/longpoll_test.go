// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The broker holds pulls that find no message, many per connection and several per queue. A new message must answer
// those of its queue at once and no others.
func TestMessageAnswersHeldPulls(t *testing.T) {
	t.Parallel()
	const queues, connections = 64, 4
	s := start(t, setup{})
	w := dial(t, s.broker)
	w.createTopic("held", queues)

	type outcome struct {
		queue int32
		pulled
		err error
	}
	outcomes := make(chan outcome, queues*connections)
	for range connections {
		c := dial(t, s.broker)
		for queue := range int32(queues) {
			req := pull{topic: "held", queue: queue, hold: 5 * maxWait}.command() // longer than the test waits
			c.c.Go(req, 5*maxWait, func(answer *remoting.Command, err error) {
				o := outcome{queue: queue, err: err}
				if err == nil {
					o.pulled, o.err = pulledOf(answer)
				}
				outcomes <- o
			})
		}
		// Requests of a connection are served in order, so after this response the pulls are held.
		c.must(protocol.GetMaxOffset, protocol.QueueHeader{Topic: "held"}, nil)
	}
	select {
	case o := <-outcomes:
		t.Fatalf("a pull of queue %d was answered without a message: code %d, %v", o.queue, o.code, o.err)
	case <-time.After(50 * time.Millisecond):
	}
	for queue := range int32(queues) {
		body := fmt.Sprintf("for queue %d", queue)
		w.send(outgoing{topic: "held", queue: queue, body: []byte(body)})
		for range connections {
			var o outcome
			select {
			case o = <-outcomes:
			case <-time.After(maxWait):
				t.Fatalf("no pull was answered by the message for queue %d", queue)
			}
			if o.err != nil || o.queue != queue || o.code != 0 || len(o.messages) != 1 || string(o.messages[0].Body) != body {
				t.Fatalf("message for queue %d: response to a pull of queue %d: code %d %s, %d messages, %v",
					queue, o.queue, o.code, o.remark, len(o.messages), o.err)
			}
		}
	}
}

// A held pull without a new message is answered soon after its timeout. A message with another tag does not answer it
// earlier.
func TestHeldPullTimesOut(t *testing.T) {
	t.Parallel()
	s := start(t, setup{})
	w := dial(t, s.broker)
	w.createTopic("in_vain", 2)
	began := time.Now()
	if got := w.pull(pull{topic: "in_vain", hold: 700 * time.Millisecond}); got.code != protocol.PullNotFound || got.NextBeginOffset != 0 {
		t.Errorf("code %d, next offset %d", got.code, got.NextBeginOffset)
	}
	if took := time.Since(began); took < 600*time.Millisecond {
		t.Errorf("a pull held for 700 ms was answered after %v", took)
	}
	if got := w.pull(pull{topic: "in_vain"}); got.code != protocol.PullNotFound {
		t.Errorf("pull without a timeout: code %d", got.code)
	}

	answered := make(chan pulled, 1)
	waiting := dial(t, s.broker)
	go func() {
		answer, err := waiting.tryCall(pull{topic: "in_vain", queue: 1, tags: "wanted", hold: maxWait}.command())
		if err == nil {
			got, _ := pulledOf(answer)
			answered <- got
		}
	}()
	var got pulled
	for n := 0; ; n++ { // messages with another tag until the pull is held, then one with its tag
		tag := "unwanted"
		if n == 200 {
			tag = "wanted"
		}
		w.send(outgoing{topic: "in_vain", queue: 1, body: []byte(tag), props: properties(true, "TAGS", tag)})
		if tag == "wanted" {
			break
		}
	}
	select {
	case got = <-answered:
	case <-time.After(maxWait):
		t.Fatal("the pull was not answered")
	}
	for got.code == protocol.PullRetryImmediately { // the pull was not held yet when the first messages arrived
		got = w.pull(pull{topic: "in_vain", queue: 1, tags: "wanted", offset: got.NextBeginOffset, hold: maxWait})
	}
	if got.code != 0 || len(got.messages) != 1 || string(got.messages[0].Body) != "wanted" {
		t.Errorf("code %d, messages %q", got.code, bodies(got.messages))
	}
}
