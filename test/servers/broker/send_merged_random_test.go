// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// randomTraffic makes the messages of merged requests for a topic with two queues.
type randomTraffic struct {
	*rand.Rand
	made int   // is the number of messages so far
	due  int64 // is the delivery time of timed messages, in Unix milliseconds
}

// request returns ordinary messages with their own keys, tags and trace ids, and a random share of unusual ones.
func (g *randomTraffic) request() []multisend.Message {
	unusual := []float64{0, 0.1, 0.6}[g.IntN(3)]
	queues := 1 + g.Int32N(2)
	room := multisend.BaseBytes
	messages := make([]multisend.Message, 1+g.IntN(40))
	for i := range messages {
		g.made++
		pairs := fmt.Sprintf("UNIQ_KEY=ID%d KEYS=k%d TAGS=t%d traceparent=%x", g.made, g.made, g.IntN(3), g.Uint64())
		m := part(g.Int32N(queues), strings.Repeat("b", 1+g.IntN(1200)), pairs)
		m.Flag = g.Int32()
		m.BornTimestamp += g.Int64N(1000)
		for g.Float64() < unusual {
			g.change(&m)
		}
		room -= m.Size()
		if room < 0 {
			return messages[:i]
		}
		messages[i] = m
	}
	return messages
}

// change makes a message unusual in one way.
func (g *randomTraffic) change(m *multisend.Message) {
	defer func() {
		// A half message with a delay level would record the time of its send, which differs between the two brokers.
		if _, half := message.FindProperty(m.Properties, message.PropTransaction); half {
			m.Properties = bytes.ReplaceAll(m.Properties, []byte("DELAY\x0118"), []byte("DELAY\x010"))
		}
	}()
	pairs := []string{
		"__SHARDINGKEY=s", "WAIT=false", "WAIT=true", "DELAY=18", "DELAY=x", "DELAY=0", "TAGS=again", "Aa=1 BB=2", "BB=1 Aa=2",
		"empty=", "名字=值", "CLUSTER=other RECONSUME_TIME=3", "POP_CK=x", "INNER_NUM=2", "_SYS_MSG_PRIORITY_=1",
		"TRAN_MSG=true PGROUP=producers", "TIMER_DELIVER_MS=1", fmt.Sprint("TIMER_DELIVER_MS=", g.due),
		"large=" + strings.Repeat("v", message.MaxProperties-g.IntN(250)),
	}
	switch n := g.IntN(len(pairs) + 7); n - len(pairs) {
	case 0:
		m.Body = nil
	case 1:
		m.Body = make([]byte, 1999+g.IntN(3))
	case 2:
		m.QueueID = 2
	case 3:
		m.SysFlag = []int32{message.FlagCompressed, message.FlagInnerBatch, message.TransactionRollback}[g.IntN(3)]
	case 4:
		m.Properties = append(m.Properties, "malformed\x02"...)
	case 5:
		m.Properties = slices.Concat(propertyText("first=1"), m.Properties)
	case 6:
		// This repeats the key of an earlier request. A duplicate within one request may be declined.
		m.Properties = append(m.Properties, propertyText("KEYS=first")...)
	default:
		if len(m.Properties)+len(pairs[n]) < message.MaxProperties+1000 {
			m.Properties = append(m.Properties, propertyText(pairs[n])...)
		}
	}
}

// sendOutcome is the result of a send and the stored message, without what differs between two brokers.
type sendOutcome struct {
	Result multisend.Result
	Record string
}

func (r *running) outcomeOf(result multisend.Result, address *regexp.Regexp) sendOutcome {
	r.Helper()
	h := &result.Header
	var record []byte
	if !h.Refused {
		stored := r.recordWithID(string(h.MessageID))
		stored.PhysicalOffset = 0
		stored.StoreTimestamp = 0
		stored.BornHost = netip.AddrPortFrom(stored.BornHost.Addr(), 0)
		stored.StoreHost = netip.AddrPortFrom(stored.StoreHost.Addr(), 0)
		stored.Properties, _, _ = bytes.Cut(stored.Properties, []byte("__CRC32#\x01")) // It covers those fields.
		record = message.AppendRecord(nil, &stored)
	}
	h.MessageID = nil
	h.TransactionID = nil // Only the response to a single send has it.
	h.Region = ""         // A merged request has these two once.
	h.TraceOn = false
	result.Remark = address.ReplaceAllString(result.Remark, "ADDRESS")
	return sendOutcome{result, string(record)}
}

func (r *running) sendSingly(topic string, m *multisend.Message) multisend.Result {
	r.Helper()
	a := r.trySend(topic, string(m.Body), ext{"e": m.QueueID, "f": m.SysFlag, "g": m.BornTimestamp, "h": m.Flag, "i": string(m.Properties)})
	result := multisend.Result{Code: a.Code, Remark: a.Remark}
	if err := result.Header.Decode(a.Fields); err != nil {
		r.Fatal(err)
	}
	result.Header.Refused = len(result.Header.MessageID) == 0
	return result
}

// sendTotals describes the statistics of sends, and the queues of the topic T.
func (r *running) sendTotals() (lines []string) {
	probe := r.Probe()
	for _, p := range probe.Stats.AllPuts() {
		for kind, sizes := range p.Sizes {
			lines = append(lines, fmt.Sprintln(p.Topic, kind, sizes.Count(stats.SizeBounds), sizes.Bucket(0), sizes.Bucket(1), sizes.Sum()))
		}
	}
	slices.Sort(lines)
	for queueID := range int32(2) {
		_, end := probe.Store.QueueRange("T", queueID)
		for offset := int64(0); offset < end; {
			records, result := probe.Store.Read(nil, &store.ReadRequest{Topic: "T", QueueID: queueID, Offset: offset, MaxCount: 32})
			all, err := message.DecodeAll(records)
			if err != nil || len(all) == 0 {
				r.Fatalf("read at offset %d: %+v, %v", offset, result, err)
			}
			for _, m := range all {
				id, _ := message.FindProperty(m.Properties, message.PropUniqueKey)
				lines = append(lines, fmt.Sprintln("queue", queueID, m.QueueOffset, string(id)))
			}
			offset = result.Next
		}
	}
	return append(lines, fmt.Sprintln("in flight", probe.Sender.InFlight()))
}

// Two brokers get the same random messages, one in merged requests and one singly.
func TestRandomMergedRequestsEqualSingleSends(t *testing.T) {
	t.Parallel()
	rows := []struct {
		situation  string
		change     func(*broker.Config)
		attributes string
	}{
		{"defaults", func(*broker.Config) {}, ""},
		{"small log files", func(c *broker.Config) { c.Store.LogFileBytes = 64 << 10 }, ""},
		{"checksum property", func(c *broker.Config) { c.Store.Recovery.AppendSeal = true }, ""},
		{"extended queues", func(c *broker.Config) { c.Store.Ext.Enable = true }, ""},
		{"batch queues", func(*broker.Config) {}, "+queue.type=BatchCQ"},
		{"deduplication", func(*broker.Config) {}, "+dedup.window=1h,+dedup.by=key"},
	}
	for seed, row := range rows {
		t.Run(row.situation, func(t *testing.T) {
			t.Parallel()
			configure := func(c *broker.Config) {
				c.Identity.Name = "broker"
				c.Store.MaxMessageBytes = 2000
				c.Timer.Recall = true
			}
			merging, single := start(t, configure, row.change), start(t, configure, row.change)
			for _, r := range []*running{merging, single} {
				r.success(protocol.UpdateAndCreateTopic, topicExt("T", ext{"attributes": row.attributes, "readQueueNums": 2, "writeQueueNums": 2}))
				r.sendPatiently("T", "first", ext{"g": 1000, "i": string(propertyText("UNIQ_KEY=first KEYS=first"))})
			}
			compareMergedWithSingle(t, merging, single, uint64(seed))
		})
	}
}

func compareMergedWithSingle(t *testing.T, merging, single *running, seed uint64) {
	traffic := randomTraffic{Rand: rand.New(rand.NewPCG(seed, 0)), due: time.Now().Add(time.Hour).UnixMilli()}
	address := regexp.MustCompile(`127\.0\.0\.1:\d+`)
	for request := range testrun.Cases(8, 100) {
		messages := traffic.request()
		for i, result := range merging.sendMerged("T", messages...) {
			got := merging.outcomeOf(result, address)
			want := single.outcomeOf(single.sendSingly("T", &messages[i]), address)
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
				t.Fatalf("request %d, message %d with the properties %.300q: %s", request, i, messages[i].Properties, diff)
			}
		}
	}
	if diff := cmp.Diff(single.sendTotals(), merging.sendTotals()); diff != "" {
		t.Errorf("statistics and queues: %s", diff)
	}
}
