// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A lite group cannot read its retry topic. What is there becomes a dead letter, which can be resent to the topic.
func TestRetryOfLiteGroupBecomesDeadLetter(t *testing.T) {
	t.Parallel()
	r := startKind(t, "lite", true)
	r.send("a")
	a := r.receives("a")
	r.ask(protocol.ConsumerSendMsgBack, protocol.SendBackRequest{Offset: a.PhysicalOffset, Group: "G", DelayLevel: 1}, nil)
	r.finish(a)
	r.shows("message get -t %RETRY%G --key a", "offset id")
	r.send("b")
	r.finish(r.receives("b"))
	r.hasStatus("a", "dead-letter")
	r.shows("dlq list G", `\b1 dead letter`) // The new dead-letter topic gets its route a moment later.
	r.run("dlq resend G --all --to-topic")
	r.receives("a")
}

func TestCheckNamesOrderlyForFIFOTopic(t *testing.T) {
	t.Parallel()
	r := startKind(t, "fifo", true)
	r.kind = "pop"
	r.receive()
	r.shows("group check G", "goddard group update G --orderly")
	r.kind = "fifo"
	r.receive()
	r.shows("group check G", "(?i)no (fault|problem)")
}

func TestListOfLiteTopics(t *testing.T) {
	t.Parallel()
	r := startKind(t, "lite", true)
	r.send("a", "b", "c")
	r.finish(r.receives("a"))
	r.receives("b")
	r.run("topic create plain")
	for line, want := range map[string]string{
		"topic lite T":                       `room +broker-a +3 +3 +0 +1 +\d`, // group copy is furthest behind
		"topic lite T -g G -o json":          `"name":"room","messages":3,"unread":2,"inFlight":1,"subscribers":1,`,
		"topic lite T --prefix x":            "no lite topics",
		"topic lite T --limit 0":             "want 1 to 10000",
		"topic lite T -g nobody":             "not exist",
		"topic lite plain":                   "message.type=LITE",
		"group describe G":                   "T +broker-a +lite +1 +3 +2 ",
		"offset skip G T --queue broker-a:0": "not its queues",
	} {
		r.shows(line, want)
	}
}

func TestOrderByKeyNeedsOrderlyGroup(t *testing.T) {
	t.Parallel()
	r := startKind(t, "pop", false)
	r.shows("group update G --order-by key", "add --orderly")
	r.shows("group update G --attribute order.by=key", "add --orderly")
	r.run("group update G --orderly --attribute order.by=key")
}
