// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOrderedTopicsKeepTheirQueues(t *testing.T) {
	t.Parallel()
	table, version := newRouteTable(), int64(0)
	table.keepLostGroups()
	const closedTopics = -1 // stands for a writable broker whose topics are read-only
	register := func(group string, id int64, perm int32, complete bool, topics ...string) func() {
		return func() {
			version++
			body := bodyOf(append(topics, "own", "plain", protocol.TopicSelfTest), version)
			for name, c := range body.Topics.TopicConfigTable {
				c.WriteQueueNums, c.Perm, c.Order = 4, perm, name == "ordered"
				if perm == closedTopics {
					c.Perm = protocol.PermRead
					if name == protocol.TopicSelfTest {
						c.Perm = protocol.PermReadWrite
					}
				}
				if name == "fifo" {
					c.Attributes = map[string]string{"message.type": "FIFO"}
				}
			}
			r := &registration{cluster: "C", name: group, addr: group + string(rune('0'+id)), id: id, acting: new(true), body: body}
			if _, err := table.register(r, complete, time.Now()); err != nil {
				t.Fatal(err)
			}
		}
	}
	master := func(group string) func() { return register(group, 0, protocol.PermReadWrite, true, "ordered", "fifo") }
	fail := func(group string, id int64) func() {
		return func() {
			table.unregister([]unregistration{{brokerKey{"C", group + string(rune('0'+id))}, group, id, table.seq}})
		}
	}
	const both = "a:4;b:4"
	for _, step := range []struct {
		what string
		do   []func()
		want string
	}{
		{"all have a master", []func(){master("a"), master("b"), register("a", 1, protocol.PermReadWrite, false)}, ""},
		{"a master fails", []func(){fail("a", 0)}, both},
		{"its slave fails, too", []func(){fail("a", 1)}, both},
		{"all fail, and the other group returns", []func(){fail("b", 0), master("b")}, both},
		{"a new master registers without most topics", []func(){register("a", 0, protocol.PermReadWrite, false)}, both},
		{"it registers all", []func(){master("a")}, ""},
		{"the controllers know the lost group", []func(){fail("a", 0), func() { table.forgetLostGroups(map[string]string{"a": ""}) }}, both},
		{"they have removed it", []func(){func() { table.forgetLostGroups(nil) }}, ""},
		{"a group returns without the topics", []func(){master("a"), fail("a", 0), register("a", 0, protocol.PermReadWrite, true)}, ""},
		{"a group loses its permission", []func(){master("a"), func() { table.wipeWritePerm("a") }}, both},
		{"the other one too", []func(){func() { table.wipeWritePerm("b") }}, ""},
		{"both get it back", []func(){func() { table.addWritePerm("a") }, func() { table.addWritePerm("b") }}, ""},
		{"the topics are closed at one group", []func(){register("a", 0, closedTopics, true, "ordered", "fifo")}, both},
		{"that group stops", []func(){fail("a", 0)}, both},
		{"a group is drained", []func(){register("a", 0, protocol.PermRead, true, "ordered", "fifo")}, ""},
		{"a drained group stops", []func(){register("a", 0, protocol.PermRead, true, "ordered", "fifo"), fail("a", 0)}, ""},
		{"an abandoned deletion arrives while a group is lost", []func(){master("a"), fail("a", 0), func() {
			table.deleteTopic("ordered", "", true)
			table.deleteTopic("fifo", "", true)
		}}, both},
		{"another cluster deletes its topics while a group is lost", []func(){master("a"), fail("a", 0), func() {
			table.deleteTopic("ordered", "Other", false)
			table.deleteTopic("fifo", "Other", false)
		}}, both},
		{"the topics are deleted and created while a group is lost", []func(){master("a"), fail("a", 0), func() {
			table.deleteTopic("ordered", "", false)
			table.deleteTopic("fifo", "", false)
		}, master("b")}, ""},
	} {
		for _, do := range step.do {
			do()
		}
		for topic, want := range map[string]string{"ordered": step.want, "fifo": step.want, "plain": ""} {
			var r protocol.TopicRouteData
			body, _, _ := table.route(topic, javajson.Standard, routeOptions{actingMaster: true})
			if err := javajson.Unmarshal(body, &r); err != nil || r.OrderTopicConf != want {
				t.Errorf("%s: orderTopicConf of %s is %q, want %q (%v)", step.what, topic, r.OrderTopicConf, want, err)
			}
		}
	}
}
