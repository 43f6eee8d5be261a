// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// tableCase is a change of one table.
type tableCase struct {
	table      string // state.Component.Name
	stateless  string // why the table has nothing that an event could lose or a deletion could leave. Then only kept may be set
	unlisted   string // why this state is not in the list of tables
	attributes string // of the topic
	old        bool   // retention removes the log files with the change before the event
	alone      bool   // the change would disturb other cases
	ofGroup    bool   // the deletion is that of the consumer group, and not of the topic

	change func(*subject)
	kept   func(*subject)   // checks that the change is in effect
	gone   func(*subject)   // checks that it is not, after the topic or group was deleted and created again
	except map[trait]string // why the case does not apply to the events with a trait
}

// waitTime is how long delayed messages and leases wait. All events are over before.
const waitTime = 50 * time.Second

var timed = fmt.Sprint("TIMER_DELAY_SEC=", waitTime.Seconds())

// hasMessages returns a check of the bodies in the topic.
func hasMessages(want string) func(*subject) {
	return func(s *subject) { s.is("messages", want, s.messages()) }
}

// delivers returns a check of the bodies in the topic now, and when all waiting messages are due.
func delivers(now, later string) func(*subject) {
	return func(s *subject) {
		s.is("messages that were delivered before the event", now, s.messages())
		time.Sleep(waitTime)
		s.is("delivered messages", later, s.messages())
	}
}

// shows returns a check of a value.
func shows(want string, get func(*subject) string) func(*subject) {
	return func(s *subject) { s.is("state", want, get(s)) }
}

func mayRead(s *subject) string {
	return s.mentions(`"readable":true`, protocol.UpdateAndGetGroupForbidden, nil)
}
func hasMode(s *subject) string    { return s.mentions(s.name, protocol.GetAllMessageRequestMode, nil) }
func nextOffset(s *subject) string { return s.send("next").Text("queueOffset") }

// someNumbers are queue numbers that a broker cannot derive from its own queues.
const someNumbers = "other-b:0-1;other-a:0-0"

func isNumbered(s *subject) string { return s.mentions(someNumbers, protocol.GetTopicConfig, nil) }

func committed(s *subject) string {
	return s.call(protocol.QueryConsumerOffset, fields{"setZeroIfNotFound": false}).Fields.Text("offset")
}

func sendsDuplicate(s *subject) string {
	return strconv.FormatBool(s.send("once", "UNIQ_KEY=U").Text("duplicates") != "")
}

func isCounted(s *subject) string {
	return strconv.FormatBool(s.call(protocol.ViewBrokerStatsData, fields{"statsName": "TOPIC_PUT_NUMS", "statsKey": s.name}).Code == protocol.Success)
}

func liteTopics(s *subject) string {
	info, err := admin.Read[protocol.ParentTopicInfo](s.ask(protocol.GetParentTopicInfo, nil), "the lite topics")
	s.check(err)
	return fmt.Sprintf("%d with %s messages", info.LiteTopics, s.end(protocol.LiteQueue(s.name, "chat")))
}

func broadcastPull(s *subject, client string, offset int) (next string) {
	return s.pull(offset, fields{"requestSource": protocol.SourceProxyBroadcast, "proxyFrowardClientId": client}).Fields.Text("nextBeginOffset")
}

func readsInOrder(s *subject) string {
	return s.mentions(string(learnt.ReadsInOrder)+"@"+s.name+"@", protocol.GetState, fields{"table": statelog.Learnt.Name})
}

var cases = []tableCase{{
	table:  "topics",
	change: func(s *subject) { s.setTopic(3, ""); s.send("a") },
	kept:   shows("true", func(s *subject) string { return s.mentions(`"readQueueNums":3`, protocol.GetTopicConfig, nil) }),
	gone:   hasMessages(""),
}, {
	table:  "topics",
	change: func(s *subject) { s.ask(protocol.SetQueueNumbers, fields{"numbers": someNumbers}) },
	kept:   shows("true", isNumbered), gone: shows("false", isNumbered),
}, {
	table: "consumer groups", ofGroup: true,
	change: func(s *subject) { s.ask(protocol.UpdateAndGetGroupForbidden, fields{"readable": false}) },
	kept:   shows("false", mayRead), gone: shows("true", mayRead),
}, {
	table: "request modes",
	change: func(s *subject) {
		s.ask(protocol.SetMessageRequestMode, nil, fmt.Appendf(nil, `{"topic":%q,"consumerGroup":%[1]q,"mode":"POP"}`, s.name)...)
	},
	kept:   shows("true", hasMode),
	except: map[trait]string{deletes: "a mode is the operator's setting for two names, and stays as in RocketMQ"},
}, {
	table: "deletions",
	change: func(s *subject) { // only this table keeps recovery from building the light queue again
		s.send("a", "INNER_MULTI_DISPATCH=%LMQ%deleted")
		s.is("end of the light queue", "1", s.end("%LMQ%deleted"))
		s.ask(protocol.DeleteTopicInBroker, fields{"topic": "%LMQ%deleted"})
	},
	kept:   shows("0", func(s *subject) string { return s.end("%LMQ%deleted") }),
	except: map[trait]string{deletes: "the change is a deletion itself"},
}, {
	table:  "purges",
	change: purgeFirstTwo,
	kept:   hasOnlyUnpurged, gone: keepsNewMessages,
}, {
	table:  "purges",
	change: trimFirstTwo,
	kept:   hasOnlyUntrimmed, gone: hasAllNewMessages,
}, {
	table: "purges", attributes: "+tiered.local.time=0", old: true,
	change: trimFirstTwo,
	kept:   hasOnlyUntrimmed, gone: hasAllNewMessages,
}, {
	table: "purges", attributes: "+reserve.time=720", old: true, alone: true,
	change: func(s *subject) {
		s.ask(protocol.UpdateBrokerConfig, nil, []byte("holdUnreadMessages=true")...)
		trimFirstTwo(s)
	},
	kept: hasOnlyUntrimmed, gone: hasAllNewMessages,
}, {
	table: "purges", attributes: "+tiered.local.time=0", old: true,
	change: purgeFirstTwo,
	kept:   hasOnlyUnpurged, gone: keepsNewMessages,
}, {
	table: "queue ends", old: true,
	change: func(s *subject) { s.sendAll("a b c") },
	kept:   shows("3", nextOffset), gone: shows("0", nextOffset),
}, {
	table: "consumer offsets", ofGroup: true,
	change: func(s *subject) { s.sendAll("a b c"); s.ask(protocol.UpdateConsumerOffset, fields{"commitOffset": 2}) },
	kept:   shows("2", committed), gone: shows("", committed),
}, {
	table: "consumer offsets",
	change: func(s *subject) { // a reset, and the consumer does not get the response that carries it
		s.sendAll("a b c")
		s.ask(protocol.InvokeBrokerToResetOffset, fields{"timestamp": -1, "isForce": true, "offset": 1})
		s.pull(3, fields{"sysFlag": protocol.PullSubscription | protocol.PullCommit, "commitOffset": 3})
	},
	kept: shows("1", func(s *subject) string { return s.pull(3, nil).Fields.Text("nextBeginOffset") }),
	gone: shows("0", committed),
}, {
	table: "consumer offsets", ofGroup: true,
	change: skipSecond,
	kept:   shows("consumed skipped", fates), gone: forgetsSkip,
}, {
	table:  "consumer offsets",
	change: skipSecond,
	kept:   shows("consumed skipped", fates), gone: forgetsSkip,
}, {
	table: "history of groups", ofGroup: true,
	change: skipSecond,
	kept:   shows("[{0 1}]", consumed), gone: shows("[]", consumed),
}, {
	table:  "history of groups",
	change: skipSecond,
	kept:   shows("[{0 1}]", consumed), gone: shows("[]", consumed),
}, {
	table:  "queue locks",
	change: func(s *subject) { s.is("lock", "true", s.locks("owner")) },
	kept:   shows("false", func(s *subject) string { return s.locks("other") }),
	except: map[trait]string{restores: "the owner is a client of another cluster", deletes: "the owner may still be processing messages, and the lock expires"},
}, {
	table:  protocol.PendingDelayed,
	change: func(s *subject) { s.send("early", "DELAY=1"); s.send("late", "DELAY=2") },
	kept:   delivers("early", "early late"), gone: delivers("", ""),
}, {
	table:  protocol.PendingTimers,
	change: func(s *subject) { s.send("early", "TIMER_DELAY_SEC=2"); s.send("late", timed) },
	kept:   delivers("early", "early late"), gone: delivers("", ""),
}, {
	table: protocol.PendingTransactions,
	change: func(s *subject) {
		s.saved = s.beginTransaction("open")
		s.ask(protocol.EndTransaction, s.beginTransaction("ended"))
	},
	kept: func(s *subject) {
		s.is("the ended transaction is pending", "false", s.mentions(`"ended"`, protocol.ListTransactions, fields{"max": 10}))
		s.ask(protocol.EndTransaction, s.saved)
		s.is("messages", "ended open", s.messages())
	},
	gone: func(s *subject) { s.call(protocol.EndTransaction, s.saved); s.is("messages", "", s.messages()) },
}, {
	table: "moves of waiting messages", old: true,
	change: func(s *subject) {
		s.send("moved", "DELAY=2")
		s.send("moved", timed)
		s.saved = s.beginTransaction("half")
	},
	kept: func(s *subject) { s.ask(protocol.EndTransaction, s.saved); delivers("half", "half moved moved")(s) },
	gone: func(s *subject) { s.call(protocol.EndTransaction, s.saved); delivers("", "")(s) },
}, {
	table: "journals of state files", stateless: "its task raises the data format, without which checkFiles would find no journal",
}, {
	table: "compression of tiered objects", stateless: "its record only raises the data format",
}, {
	table: "copies of tiered objects", stateless: "it only reports the objects that a mirror lacks",
}, {
	table: "ranges of queues", stateless: "it only compares the queues with those of the master",
}, {
	table: "undelivered messages of the master", stateless: "it only asks the master what this broker lacks",
}, {
	table: "lag in light queues", stateless: "it only adds up the offsets and the ends of queues",
}, {
	table: "held pulls", stateless: "they end with their connections",
	kept: func(s *subject) {
		s.wakes(func(d time.Duration) string {
			return s.bodies(s.pull(0, fields{"sysFlag": protocol.PullSubscription | protocol.PullSuspend, "suspendTimeoutMillis": d.Milliseconds()}).Body)
		})
	},
}, {
	table: "filters of groups", stateless: "each heartbeat brings the filters again",
}, {
	table:  "retry topics",
	change: func(s *subject) { s.send("failed"); s.pop(time.Second, 0) },
	kept:   func(s *subject) { s.becomes("retried message", "failed", s.popped) },
	gone:   shows("", (*subject).popped),
}, {
	table: "offsets of broadcasting consumers", ofGroup: true,
	change: func(s *subject) { s.sendAll("a b c"); broadcastPull(s, "first", -1); broadcastPull(s, "first", 2) },
	kept:   shows("2", func(s *subject) string { return broadcastPull(s, "second", -1) }),
	gone:   shows("false", func(s *subject) string { return s.mentions(s.name+"@broadcast", protocol.GetAllConsumerOffset, nil) }),
}, {
	table:  "statistics",
	change: func(s *subject) { s.send("a"); s.is("counted", "true", isCounted(s)) },
	gone:   shows("false", isCounted),
	except: map[trait]string{keeps: "each process counts from its start"},
}, {
	table: "archived messages of tiered topics", attributes: "+tiered.local.time=0", old: true,
	change: func(s *subject) { s.sendAll("a b") },
	kept:   hasMessages("a b"), gone: hasMessages(""),
}, {
	table: "messages in segments", attributes: "+reserve.time=720", old: true, alone: true,
	change: func(s *subject) {
		s.ask(protocol.UpdateBrokerConfig, nil, []byte("holdUnreadMessages=true")...)
		s.sendAll("a b")
	},
	kept: hasMessages("a b"), gone: hasMessages(""),
}, {
	table: protocol.PendingCompacted, attributes: compaction, old: true,
	change: func(s *subject) { s.sendAll("a b") },
	kept:   hasMessages("a b"), gone: hasMessages(""),
}, {
	table: "fence and promotions", alone: true,
	change: func(s *subject) { s.ask(protocol.SetFence, nil, []byte(`{"nameServers":["127.77.9.1:9876"]}`)...) },
	kept: func(s *subject) {
		resp, err := s.admin.Call(s.t.Context(), s.master.Addr, request(protocol.PopMessage, fields{
			"consumerGroup": s.name, "topic": s.name, "queueId": 0, "maxMsgNums": 1, "invisibleTime": 1000, "pollTime": 0, "initMode": 0,
		}))
		s.check(err)
		s.is("the refusal names the mirror: "+resp.Remark, "true", strconv.FormatBool(strings.Contains(resp.Remark, "127.77.9.1")))
	},
	except: map[trait]string{
		promotes: "a promotion ends the fence", restores: "a restored cluster is a site of its own", deletes: "a fence belongs to no topic or group",
	},
}, {
	table:  "agreements with the controllers",
	change: func(s *subject) { s.setTopic(2, "") },
	kept: shows("true", func(s *subject) string {
		return s.mentions(s.name, protocol.GetState, fields{"table": statelog.Agreed.Name})
	}),
	except: map[trait]string{single: "it has no controllers", deletes: "the new topic has an agreement, too: see TestLateDeletion"},
}, {
	table:  "finished upgrades",
	change: func(*subject) {}, // a new store has finished by its creation
	kept: shows("true", func(s *subject) string {
		return s.mentions(fmt.Sprint(`"finishedFormat":`, dataformat.Current), protocol.GetState, fields{"table": "upgrade"})
	}),
	except: map[trait]string{deletes: "an upgrade belongs to no topic or group"},
}, {
	table:  "settings of the data",
	change: func(s *subject) { s.ask(protocol.UpdateBrokerConfig, nil, []byte("timerMaxDelaySec=900000")...) },
	kept:   shows("true", func(s *subject) string { return s.mentions("timerMaxDelaySec=900000", protocol.GetBrokerConfig, nil) }),
	except: map[trait]string{deletes: "a setting belongs to no topic or group"},
}, {
	table: "holds of the log", stateless: "they are computed from the offsets at each question",
}, {
	table: "lost messages", stateless: "each broker reports its own recent losses, which no client sees",
}, {
	table: "growths of ordered topics", stateless: "they are an attribute of their topic",
}, {
	table:  "learnt facts",
	change: func(s *subject) { s.is("lock", "true", s.locks("owner")) },
	kept:   shows("true", readsInOrder),
	gone:   shows("false", readsInOrder),
}, {
	table: "limits in force", stateless: "they are a learnt fact, and each broker's own file",
}, {
	table: "given-up transactions", stateless: "they are messages, and their marks are those of resent dead letters",
}, {
	table: "groups that read in order", stateless: "they are learnt facts",
}, {
	table: "closed queues", stateless: "they are an attribute of their topic",
}, {
	table: "offsets in new queues", stateless: "they are ordinary consumer offsets, and learnt facts",
}, {
	table:  "marks of lost tails",
	change: func(s *subject) { s.sendAll("tail") },
	except: map[trait]string{
		keeps:   "only a loss of messages makes a mark: see TestLostTailIsRememberedByTheNextMaster",
		deletes: "a mark belongs to no topic or group",
	},
}, {
	table:  "provenance of the store",
	change: func(*subject) {}, // No event may turn an original into a copy. For copies, see package provenance.
	kept: shows("false", func(s *subject) string {
		return s.mentions(`"token"`, protocol.GetState, fields{"table": "provenance"})
	}),
	except: map[trait]string{deletes: "it belongs to no topic or group"},
}, {
	table: "trace events of POP consumers", stateless: "the events become ordinary messages",
}, {
	table: "namespaces of topics", stateless: "the bindings are learnt facts, and the next requests show who shares an old topic",
}, {
	table: "limits of stored bytes", stateless: "the limits are in the metadata, and each master measures its queues again",
}, {
	table: "messages of departed members of deliver.to=all", stateless: "they are computed from the offsets at each question",
}, {
	table: "members of broadcasting groups", ofGroup: true,
	change: func(s *subject) {
		s.ask(protocol.UpdateAndCreateSubscriptionGroup, nil,
			fmt.Appendf(nil, `{"groupName":%q,"attributes":{"+deliver.to":"all"}}`, s.name)...)
		s.popAs("first", time.Hour, 0)
		s.popAs("second", time.Hour, 0)
		s.sendAll("acknowledged new")
		_, ack := s.popAs("first", time.Hour, 0)
		s.ask(protocol.AckMessage, ack)
	},
	kept: func(s *subject) {
		for member, want := range map[string]string{"first": "new", "second": "acknowledged"} {
			body, _ := s.popAs(member, time.Hour, 0)
			s.is("next message of member "+member, want, body)
		}
	},
	gone: func(s *subject) {
		s.becomes("the members have offsets", "false", func() string {
			return s.mentions(s.name+"#", protocol.GetAllConsumerOffset, nil)
		})
	},
}, {
	table: "leases of POP consumers",
	change: func(s *subject) {
		s.sendAll("leased acknowledged new")
		s.pop(waitTime, 0)
		_, ack := s.pop(waitTime, 0)
		s.ask(protocol.AckMessage, ack)
	},
	kept: func(s *subject) {
		s.is("visible message", "new", s.popped())
		s.wakes(func(d time.Duration) string { body, _ := s.pop(time.Hour, d); return body })
		s.becomes("message after its lease", "leased", s.popped)
		s.is("further message", "", s.popped())
	},
	gone: func(s *subject) {
		s.is("the table has the queue", "false", s.mentions(s.name, protocol.GetState, fields{"table": "pop"}))
		s.send("first")
		s.is("visible message", "first", s.popped())
	},
}, {
	table:  "subgroups",
	change: func(s *subject) { s.sendAll("early"); s.createLane(); s.send("taken", "env=canary"); s.send("left") },
	kept: func(s *subject) {
		s.becomes("messages of the base", "early left", func() string { return s.bodies(s.pull(0, nil).Body) })
		s.is("messages of the lane", "taken", s.bodies(s.pull(0, fields{"consumerGroup": s.name + "-lane"}).Body))
	},
	gone: func(s *subject) { // the lane stays, and its rule applies to the new topic
		s.send("new", "env=canary")
		s.is("messages of the lane", "new", s.bodies(s.pull(0, fields{"consumerGroup": s.name + "-lane"}).Body))
	},
}, {
	table: protocol.PendingLanes,
	change: func(s *subject) { // the retry of a deleted lane still waits for its delay at the event
		s.createLane()
		s.send("retried", "env=canary")
		lane := fields{"consumerGroup": s.name + "-lane", "group": s.name + "-lane", "groupName": s.name + "-lane"}
		records, err := message.DecodeAll(s.pull(0, lane).Body)
		s.check(err)
		s.is("messages of the lane", "1", strconv.Itoa(len(records)))
		lane["offset"], lane["delayLevel"], lane["commitOffset"] = records[0].PhysicalOffset, 2, 1
		s.ask(protocol.ConsumerSendMsgBack, lane)
		s.ask(protocol.UpdateConsumerOffset, lane)
		s.ask(protocol.UpdateConsumerOffset, fields{"commitOffset": 1})
		s.pull(0, fields{"topic": protocol.RetryTopic(s.name)}) // the base shows that it reads retries
		s.ask(protocol.DeleteSubscriptionGroup, lane)
	},
	kept: func(s *subject) {
		time.Sleep(waitTime)
		retries := fields{"topic": protocol.RetryTopic(s.name)}
		s.becomes("retries of the base", "retried", func() string { return s.bodies(s.pull(0, retries).Body) })
	},
	except: map[trait]string{deletes: "the change is a deletion itself"},
}, {
	table: "lite topics", attributes: "+message.type=LITE",
	change: func(s *subject) {
		s.send("a", message.PropLiteTopic+"=chat")
		s.send("b", message.PropLiteTopic+"=chat")
	},
	kept: shows("1 with 2 messages", liteTopics), gone: shows("0 with 0 messages", liteTopics),
}, {
	table: "lite subscriptions", attributes: "+message.type=LITE", alone: true,
	change: subscribeToLiteTopic, kept: shows("a", poppedLite),
	except: map[trait]string{crashes: repeated, promotes: otherClients, restores: otherClients, deletes: clientStays},
}, {
	table: "members of groups", alone: true,
	change: joinGroup, kept: shows("true", hasMember),
	except: map[trait]string{crashes: repeated, single: repeated, restores: otherClients, deletes: clientStays},
}, {
	table: "saved coordinated groups", alone: true,
	change: joinCoordinated, kept: func(s *subject) { s.becomes("heartbeat", "SUCCESS", s.coordinatedHeartbeat) },
	except: map[trait]string{promotes: otherClients, restores: otherClients, deletes: clientStays},
}, {
	table:  "notes of offsets",
	change: commitNote, kept: shows("true", hasNote), gone: shows("false", hasNote),
}, {
	table: "notes of offsets", ofGroup: true,
	change: commitNote, kept: shows("true", hasNote), gone: shows("false", hasNote),
}, {
	table: "filters of rolling deployments", alone: true,
	change: beginDeployment, kept: shows("0", nextOfOldMember),
	except: map[trait]string{promotes: otherClients, restores: otherClients, deletes: clientStays},
}, {
	table:  "idempotent producers",
	change: shows("false", repeatsBatch), kept: shows("true", repeatsBatch), gone: shows("false", repeatsBatch),
}, {
	table: "idempotent producers", old: true,
	change: shows("false", repeatsBatch), kept: shows("true", repeatsBatch), gone: shows("false", repeatsBatch),
}, {
	table: "deduplication windows", unlisted: "they are read from the log, and need no callback", attributes: "+dedup.window=1h",
	change: shows("false", sendsDuplicate), kept: shows("true", sendsDuplicate), gone: shows("false", sendsDuplicate),
}}

const compaction = "+cleanup.policy=COMPACTION"
