// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Each operation starts with a group that has finished the message "done", passed over "other", and has "a", "b" and "c" to consume.
var groupOperations = map[string]func(r *kindRig, member bool){
	"lag": func(r *kindRig, _ bool) {
		r.lags(3, 0)
		a := r.receives("a")
		r.lags(3, 1)
		if r.kind == "pop" {
			r.finish(r.receives("b"))
		} else {
			r.finish(a)
			r.receives("b")
		}
		r.lags(2, 1)
	},
	"message state": func(r *kindRig, member bool) {
		r.receives("a")
		want := map[string]string{"done": "acknowledged", "other": "filtered", "a": "in-flight", "b": "waiting"}
		if r.kind == "pull" {
			if want["done"] = "passed"; !member { // only members have a filter, or messages in memory
				want["other"], want["a"] = "passed", "waiting"
			}
		}
		for key, status := range want {
			r.hasStatus(key, status)
		}
	},
	"resend": func(r *kindRig, _ bool) {
		a := r.receives("a")
		r.ask(protocol.ConsumerSendMsgBack, protocol.SendBackRequest{Offset: a.PhysicalOffset, Group: "G", DelayLevel: -1}, nil)
		r.finish(a)
		r.finish(r.receives("b"))
		r.finish(r.receives("c"))
		r.hasStatus("a", "dead-letter")
		r.lags(0, 0)
		if r.kind == "lite" {
			r.shows("dlq resend G --all --to-group", `lite group .*\(--to-topic\)\n`)
			r.run("dlq resend G --all --to-topic")
		} else {
			r.run("dlq resend G --all --to-group")
		}
		r.hasStatus("a", "waiting")
		r.finish(r.receives("a"))
		r.hasStatus("a", "(acknowledged|passed)")
		r.lags(0, 0)
	},
	"outcome of a resend": func(r *kindRig, _ bool) { // as the console shows it
		ctx, a := r.t.Context(), r.receives("a")
		r.ask(protocol.ConsumerSendMsgBack, protocol.SendBackRequest{Offset: a.PhysicalOffset, Group: "G", DelayLevel: -1}, nil)
		r.run("offset skip G T --yes")
		r.shows("dlq list", `\nG `)
		dead, err := groupadmin.ReadDeadLetters(ctx, r.conn, admin.Target{}, "G")
		r.must(err)
		job := &messageadmin.ResendJob{Group: "G", Spans: dead.Spans, ToTopic: r.kind == "lite"}
		followed, err := messageadmin.Follow(ctx, r.conn, admin.Target{}, job)
		r.must(err)
		_, err = messageadmin.Resend(ctx, r.conn, job, func(sent messageadmin.Resent) error { followed.Add(&sent); return sent.Err })
		r.must(err)
		waiting := func(want int) {
			r.shows("group describe G", fmt.Sprintf(" %d messages? behind", want))
			if o, err := followed.Outcome(ctx); err != nil || o.Waiting != int64(want) || o.Consumed != int64(1-want) {
				r.t.Fatalf("outcome %+v, %v; want %d waiting", o, err, want)
			}
		}
		again := r.receives("a")
		waiting(1)
		r.finish(again)
		waiting(0)
	},
	"reset": func(r *kindRig, _ bool) {
		r.receives("a")
		again := 2
		if r.kind == "lite" { // "other" is in no lite topic
			again = 1
		}
		r.shows("offset reset G T --to beginning", fmt.Sprintf(" %d messages? consumed again, 0 ", again))
		r.lags(3+again, 0)
		r.receives("done")
	},
	"skip": func(r *kindRig, _ bool) {
		r.receives("a")
		r.shows("offset skip G T --yes", " 3 messages skipped")
		r.lags(0, 0)
		r.hasStatus("b", "passed")
		r.send("d")
		r.receives("d")
	},
	"clone": func(r *kindRig, _ bool) {
		r.run("offset clone G copy --yes")
		r.shows("group describe copy", " 3 messages behind")
	},
	"new queue": func(r *kindRig, _ bool) {
		r.run("offset skip G T --yes")
		r.run("topic update T -q 2 --force") // The queues of a lite topic's parent change only when it is idle.
		r.queues = 2
		r.send("d", "e")
		r.lags(2, 0)
		r.finish(r.receives("d"))
		r.finish(r.receives("e"))
		r.run("topic shrink T -q 1 --settle 0s --force")
	},
	"check and delete": func(r *kindRig, _ bool) {
		r.shows("group check G", "(?i)no (fault|problem)") // waits for the first check of the broker
		r.run("group check G")
		r.shows("mqadmin deleteSubGroup -c DefaultCluster -g G -r true", "goddard: group G loses 3 unread messages")
		if n := r.metric("rocketmq_consumer_lag_messages"); n != 0 {
			r.t.Errorf("a deleted group has a lag of %d", n)
		}
	},
}

func TestEveryOperationOnEveryKindOfGroup(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"pull", "pop", "fifo", "lite"} {
		for _, member := range []bool{false, true} {
			for name, operation := range groupOperations {
				t.Run(fmt.Sprintf("%s/member=%t/%s", kind, member, name), func(t *testing.T) {
					t.Parallel()
					r := startKind(t, kind, member)
					r.receive() // a new group starts at the end
					r.send("other", "done", "a", "b", "c")
					r.finish(r.receives("done"))
					operation(r, member)
				})
			}
		}
	}
}

func TestRetriesOfPullGroupArriveAfterItChangesToPop(t *testing.T) {
	t.Parallel()
	r := startKind(t, "pull", false)
	r.send("a")
	a := r.receives("a")
	r.ask(protocol.ConsumerSendMsgBack, protocol.SendBackRequest{Offset: a.PhysicalOffset, Group: "G", DelayLevel: 1}, nil)
	r.finish(a)
	r.hasStatus("a", "waiting")
	r.lags(1, 0)
	r.cluster.Brokers[0].Stop()
	r.cluster.Brokers[0].Start()
	r.kind = "pop"
	r.finish(r.receives("a"))
	r.lags(0, 0)
}
