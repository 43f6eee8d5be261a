// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// mirroredSettings give the source many file ends, and a delay level that outlasts the cut-over. Sends may wait on a busy machine.
func mirroredSettings(more ...string) []string {
	return append([]string{"mappedFileSizeCommitLog=1048576", "maxMessageSize=262144", "messageDelayLevel=1s 2s " + pendingSeconds + "s",
		"transactionCheckInterval=3600000", "waitTimeMillsInSendQueue=10000", "osPageCacheBusyTimeOutMills=10000"}, more...)
}

func TestMirrorMovesDLedgerGroup4(t *testing.T) {
	rig.Long(t)
	mirrorMove{source: rig.StartJavaDLedger(t, "4", 3, mirroredSettings()...), client: "v4", brokers: 3, elects: true}.run(t)
}

func TestMirrorMovesDLedgerGroup5(t *testing.T) {
	rig.Long(t)
	mirrorMove{source: rig.StartJavaDLedger(t, "5", 3, mirroredSettings()...), client: "v5", brokers: 3, elects: true}.run(t)
}

func TestMirrorMovesControlledGroup(t *testing.T) {
	rig.Long(t)
	source := rig.StartJavaControlled(t, 2, mirroredSettings("allAckInSyncStateSet=true")...)
	mirrorMove{source: source, client: "v5", brokers: 2, elects: true, inSync: 1}.run(t)
}

func TestMirrorMovesMasterAndSlave4(t *testing.T) {
	rig.Long(t)
	mirrorMove{source: rig.StartJavaMaster(t, "4", 1, mirroredSettings()...), client: "v4", brokers: 2}.run(t)
}

func TestMirrorMovesMaster5(t *testing.T) {
	rig.Long(t)
	mirrorMove{source: rig.StartJavaMaster(t, "5", 0, mirroredSettings("enabledAppendPropCRC=true")...), client: "v5", brokers: 1}.run(t)
}

// mirrorMove moves a group of Java brokers to a mirror, while a Java producer and a Java consumer of ordered messages keep running. During
// the copy, the master and the mirror are killed once.
type mirrorMove struct {
	source  *rig.JavaGroup
	client  string // version of the Java clients, like that of the brokers
	brokers int
	elects  bool
	inSync  int32 // slaves that the controller must know before it can elect
}

func (m mirrorMove) run(t *testing.T) {
	ns := m.source.NameServer
	m.createTopics(t)
	sendVaried(t, m.master(t))
	clients := &migrationClients{version: m.client, acked: map[string]bool{}, consumed: map[string]int{}}
	clients.start(t, ns, "worker", "Migrated", "MigratedGroup", "orderly", "none", "16")
	clients.producer = clients.start(t, ns, "load", "Migrated", "key", "8", "10", "0", "1000")
	clients.more(t, "before the mirror starts")

	mirror := rig.StartMirror(t, ns)
	m.awaitCopy(t, mirror)
	m.killMaster(t)
	clients.more(t, "after the master was killed")
	m.awaitCopy(t, mirror)
	mirror.Restart(t)
	sendVaried(t, m.master(t))
	varied := storedMessages(t, m.master(t), variedTopic)
	m.awaitCopy(t, mirror)

	settled := m.awaitCommits(t, clients)
	pending := leavePending(t, m.master(t), m.client == "v5")
	stop := pending.keepDue(t, m.master(t))
	began := time.Now()
	m.promote(t, mirror)
	stop()
	clients.more(t, "with Goddard")

	goddard := serverAt{nameServer: mirror.NameServer, broker: mirror.Broker}
	clients.consumedAll(t, settled)
	clients.inOrder(t)
	clients.storedAll(t, goddard)
	if got := storedMessages(t, goddard, variedTopic); !reflect.DeepEqual(got, varied) {
		t.Errorf("the mirror has\n%.20v\nwant\n%.20v", got, varied)
	}
	t.Log("longest pause of the producer during the cut-over:", longestPause(storedMessages(t, goddard, "Migrated"), began))
	pending.check(t, goddard)
}

// longestPause returns the longest time in which no message was stored, from a time on.
func longestPause(messages []storedMessage, from time.Time) (longest time.Duration) {
	slices.SortFunc(messages, func(a, b storedMessage) int { return cmp.Compare(a.StoreTime, b.StoreTime) })
	for _, m := range messages {
		if at := time.UnixMilli(m.StoreTime); at.After(from) {
			longest, from = max(longest, at.Sub(from)), at
		}
	}
	return longest.Round(time.Millisecond)
}

// serverAt is a rig.Server of which only the addresses can be used.
type serverAt struct {
	rig.Server
	nameServer, broker string
}

func (s serverAt) NameServer() string { return s.nameServer }
func (s serverAt) Broker() string     { return s.broker }

func (m mirrorMove) master(t *testing.T) rig.Server {
	t.Helper()
	return serverAt{nameServer: m.source.NameServer, broker: m.source.Addr(m.source.Master(t))}
}

// ask returns the body of the response to a request without fields, or nil. It is slow enough to be polled.
func ask(t *testing.T, addr string, code int32) []byte {
	time.Sleep(200 * time.Millisecond)
	_, body, _ := rig.Call(t.Context(), addr, int(code), nil, nil)
	return body
}

// createTopics returns when all brokers have the topics. Java slaves copy them at intervals.
func (m mirrorMove) createTopics(t *testing.T) {
	t.Helper()
	m.source.Master(t)
	rig.Goddard(t, "topic", "create", variedTopic, pendingTopic, dueTopic, "Migrated", "-n", m.source.NameServer, "--queues", strconv.Itoa(mirroredQueues))
	for i := range m.brokers {
		within(t, "all brokers have the topics", func() bool {
			return bytes.Contains(ask(t, m.source.Addr(i), protocol.GetAllTopicConfig), []byte(`"Migrated"`))
		})
	}
}

// awaitCopy waits until the mirror has read from the present master all that is stored now.
func (m mirrorMove) awaitCopy(t *testing.T, mirror *rig.Mirror) {
	t.Helper()
	awaitCopy(t, mirror, func(source string) bool { return source == m.master(t).Broker() })
}

func awaitCopy(t *testing.T, mirror *rig.Mirror, isMaster func(addr string) bool) {
	t.Helper()
	now := time.Now().UnixMilli()
	within(t, "the mirror catches up", func() bool {
		var status protocol.MirrorStatus
		if json.Unmarshal(ask(t, mirror.NameServer, protocol.GetMirrorStatus), &status) != nil || len(status.Groups) == 0 {
			return false
		}
		g := status.Groups[0]
		if g.State == protocol.MirrorStopped {
			t.Fatal("the mirror has stopped:", g.Reason)
		}
		return g.State == protocol.MirrorFollowing && g.CompleteUntil > now && isMaster(g.SourceAddr)
	})
}

// killMaster kills the master, waits for the next one if the group elects, and starts the killed broker again.
func (m mirrorMove) killMaster(t *testing.T) {
	t.Helper()
	old := m.source.Master(t)
	if m.inSync > 0 {
		within(t, "the slaves are in sync", func() bool {
			var status protocol.HAStatus
			return javajson.Unmarshal(ask(t, m.source.Addr(old), protocol.GetBrokerHAStatus), &status) == nil && status.InSyncSlaves == m.inSync
		})
	}
	m.source.Kill(old)
	if m.elects {
		within(t, "another master is elected", func() bool { return m.source.Master(t) != old })
	}
	m.source.Start(t, old)
}

// awaitCommits returns the deliveries so far, when the source has their offsets.
func (m mirrorMove) awaitCommits(t *testing.T, clients *migrationClients) map[string]int {
	t.Helper()
	consumed, master := clients.snapshot(), m.master(t)
	for queue := range mirroredQueues {
		offset := func(code int32) int {
			h, _, _ := rig.Call(t.Context(), master.Broker(), int(code), map[string]string{"topic": "Migrated", "consumerGroup": "MigratedGroup", "queueId": strconv.Itoa(queue)}, nil)
			n, _ := strconv.Atoi(h.ExtFields["offset"])
			return n
		}
		end := offset(protocol.GetMaxOffset)
		within(t, "the consumer commits", func() bool { return offset(protocol.QueryConsumerOffset) >= end })
	}
	now := clients.snapshot()
	for body := range consumed {
		consumed[body] = now[body] // with repeated sends
	}
	return consumed
}

// promote does the cut-over as an operator does, and then kills the Java brokers.
func (m mirrorMove) promote(t *testing.T, mirror *rig.Mirror, flags ...string) {
	t.Helper()
	flags = append(flags, "--settle", "8s", "--timeout", "30s")
	master := m.source.Master(t)
	prevent, asked := sync.OnceFunc(func() { m.source.PreventElections(master) }), false
	t.Log(mirror.Promote(t, func(output string) {
		if asked = strings.Contains(output, "Waiting until they refuse connections"); asked {
			prevent()
		}
	}, flags...))
	if asked != m.elects {
		t.Errorf("the operator was asked to prevent elections: %t, want %t", asked, m.elects)
	}
	h, _, err := rig.Call(t.Context(), m.source.Addr(master), int(protocol.SendMessageV2), sendFields(pendingTopic, 0, ""), []byte("fenced"))
	if err != nil || h.Code == 0 {
		t.Errorf("the old master does not refuse a message: code %d (%v)", h.Code, err)
	}
	for i := range m.brokers {
		m.source.Kill(i)
	}
}

// inOrder checks that the messages of each key were first delivered in the order in which they were sent.
func (c *migrationClients) inOrder(t *testing.T) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	checkOrder(t, "delivered", c.deliveries)
	t.Logf("%d messages were acknowledged, and there were %d deliveries", len(c.acked), len(c.deliveries))
}

// storedAll checks that a broker has all messages in order, also those that were consumed at another broker.
func (c *migrationClients) storedAll(t *testing.T, s rig.Server) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	var bodies []string
	for _, m := range storedMessages(t, s, "Migrated") {
		bodies = append(bodies, m.Body)
	}
	checkOrder(t, "stored", bodies)
	slices.Sort(bodies)
	for body := range c.acked {
		if _, ok := slices.BinarySearch(bodies, body); !ok {
			t.Fatalf("%s was acknowledged, but is not stored", body)
		}
	}
}

// checkOrder checks that no body KEY:N occurs before KEY:N-1.
func checkOrder(t *testing.T, verb string, bodies []string) {
	t.Helper()
	next := map[string]int{}
	for _, body := range bodies {
		key, number, _ := strings.Cut(body, ":")
		n, err := strconv.Atoi(number)
		if err != nil || n > next[key] {
			t.Fatalf("%s was %s before %s:%d", body, verb, key, next[key])
		}
		next[key] = max(next[key], n+1)
	}
}
