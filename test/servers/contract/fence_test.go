// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// aMessage stands for a record that is no state record, in a list of kinds.
var aMessage = &statelog.Kind{Name: "(message)"}

// A fenced master finishes what it has begun, and then writes only the offsets that clients still commit.
func TestWhatReachesTheLogBehindAFence(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(c.newServers(3))
		time.Sleep(10 * time.Second) // A new group can move to its preferred master.
		c.use(c.servers)
		s := &subject{cluster: c, name: "load"}
		log := &logReader{s: s}
		log.next()

		ctx, stop := context.WithCancel(c.t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		for i := range 3 {
			client := &subject{cluster: c, name: fmt.Sprint("load-", i)}
			client.create()
			running.Go(func() { client.load(ctx) })
		}
		time.Sleep(40 * loadPause) // The fence meets a round of the load.
		s.ask(protocol.SetFence, nil, []byte(`{"nameServers":["127.77.9.1:9876"]}`)...)
		time.Sleep(time.Minute)
		all := log.next()
		fence := slices.Index(all, statelog.Fence)
		if fence < 0 {
			c.t.Fatalf("the log has no fence, only %s", namesOf(all))
		}
		c.hasKinds("before the fence", all[:fence], aMessage, statelog.Topic, statelog.Group, statelog.Offsets, statelog.Lock,
			statelog.Delay, statelog.Timer, statelog.POP, statelog.Purge, statelog.Members, statelog.History)
		c.hasOnlyKinds("in the first minute behind the fence", all[fence+1:], statelog.Topic, statelog.Group, statelog.Agreed,
			statelog.Offsets, statelog.Lock, statelog.Delay, statelog.Timer, statelog.POP, statelog.Mark, statelog.Reload)

		time.Sleep(time.Minute)
		c.hasOnlyKinds("later behind the fence", log.next(), statelog.Offsets)

		stop()
		running.Wait()
		time.Sleep(time.Second)
		log.next()
		time.Sleep(2 * time.Minute)
		c.hasOnlyKinds("behind the fence without clients", log.next())

		s.ask(protocol.SetFence, nil, []byte("{}")...)
		time.Sleep(30 * time.Second)
		c.hasKinds("after the end of the fence", log.next(), statelog.Fence, statelog.Members, aMessage)
	})
}

// loadPause is the time between two rounds of the load.
const loadPause = time.Second

// load changes many tables until ctx ends. It continues when its requests are refused.
func (s *subject) load(ctx context.Context) {
	try := func(code int32, f fields, body string) {
		req := s.request(code, f)
		req.Body = []byte(body)
		if _, err := s.admin.Call(ctx, s.master.Addr, req); err != nil && ctx.Err() == nil {
			s.t.Errorf("%s: %s: %v", s.name, protocol.CodeName(code), err)
		}
	}
	for round := 0; ctx.Err() == nil; round++ {
		client, other := fmt.Sprint("client-", round), fmt.Sprint(s.name, "-", round/10)
		lock := fmt.Sprintf(`{"consumerGroup":%q,"clientId":"c","mqSet":[{"brokerName":%q,"queueId":0,"topic":%[1]q}]}`, s.name, s.master.Name)
		try(protocol.SendMessage, sendFields(), "now")
		if round%5 == 0 {
			try(protocol.SendMessage, sendFields("DELAY=1"), "delayed")
			try(protocol.SendMessage, sendFields("TIMER_DELAY_SEC=8"), "timed")
			try(protocol.HeartBeat, nil, fmt.Sprintf(`{"clientID":%q,"consumerDataSet":[{"groupName":%q}]}`, client, s.name))
			try(protocol.LockBatchMQ, nil, lock)
			try(protocol.UnlockBatchMQ, nil, lock)
		}
		if round%10 == 0 {
			try(protocol.UpdateAndCreateTopic, topicFields(other, 1, ""), "")
			unread := sendFields()
			unread["topic"] = other
			try(protocol.SendMessage, unread, "trimmed")
			try(protocol.TrimQueue, fields{"topic": other, "offset": 1}, "")
			try(protocol.UpdateAndCreateSubscriptionGroup, nil, fmt.Sprintf(`{"groupName":%q}`, other))
			try(protocol.PopMessage, fields{
				"consumerGroup": s.name + "-pop", "maxMsgNums": 1, "invisibleTime": 15_000, "pollTime": 0, "initMode": protocol.PopFromMin,
			}, "")
		}
		try(protocol.PullMessage, pullFields(round), "")
		try(protocol.UpdateConsumerOffset, fields{"commitOffset": round % 40}, "")
		sleep.For(ctx, loadPause)
	}
}

// logReader reads the log of the master.
type logReader struct {
	s      *subject
	offset int64
}

// next returns the kinds of the records that were confirmed since the last call.
func (l *logReader) next() (kinds []*statelog.Kind) {
	var h protocol.ReadForMirrorResponse
	l.s.must(header.Decode(l.s.ask(protocol.ReadForMirror, rangeRequest).Fields, &h))
	var data []byte
	for l.offset < h.Confirmed {
		part := l.s.ask(protocol.ReadForMirror, fields{"part": protocol.MirrorLog, "offset": l.offset, "size": h.Confirmed - l.offset}).Body
		data = append(data, part...)
		l.offset += int64(len(part))
	}
	for len(data) > 0 {
		var r message.Record
		size, err := message.DecodeRecord(data, &r, true)
		data = data[size:]
		if errors.Is(err, message.ErrBlank) {
			continue
		}
		l.s.must(err)
		kind := aMessage
		if store.IsState(&r) {
			kind = statelog.KindOf(r.Body)
		}
		if kind == nil {
			l.s.t.Fatalf("the kind of the state record %.40q is not declared", r.Body)
		}
		kinds = append(kinds, kind)
	}
	return kinds
}

func namesOf(kinds []*statelog.Kind) (names []string) {
	for _, k := range kinds {
		names = append(names, k.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func without(kinds, others []*statelog.Kind) []*statelog.Kind {
	return slices.DeleteFunc(slices.Clone(kinds), func(k *statelog.Kind) bool { return slices.Contains(others, k) })
}

func (c *cluster) hasKinds(when string, found []*statelog.Kind, wanted ...*statelog.Kind) {
	c.t.Helper()
	if missing := without(wanted, found); len(missing) > 0 {
		c.t.Errorf("%s, the log has %s, but not %s", when, namesOf(found), namesOf(missing))
	}
}

func (c *cluster) hasOnlyKinds(when string, found []*statelog.Kind, allowed ...*statelog.Kind) {
	c.t.Helper()
	c.t.Logf("%s, the log gets %d records: %s", when, len(found), namesOf(found))
	if others := without(found, allowed); len(others) > 0 {
		c.t.Errorf("%s, the log gets %s", when, namesOf(others))
	}
}
