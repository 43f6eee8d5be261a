// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The broker holds many pulls at once, 50,000 in the long variant, with little memory and CPU time. A message answers only
// the pulls of its queue that want its tag. All others are answered when they time out.
func TestFiftyThousandHeldPulls(t *testing.T) {
	t.Parallel()
	p := heldPulls{connections: testrun.Size(40, 200), queues: 100, tags: 50, pulls: testrun.Size(10_000, 50_000)}
	p.server = start(t, setup{set: []string{"flushDiskType=ASYNC_FLUSH"}})
	p.wire = dial(t, p.server.broker)
	p.wire.createTopic("held", int32(p.queues))
	for range p.connections {
		p.wires = append(p.wires, dial(t, p.server.broker))
	}
	// All pulls time out at the same moment, which must be after the message is sent. A slow machine needs more time.
	for hold := 5 * time.Second; !p.round(t, hold); hold *= 2 {
		if hold > 2*time.Minute {
			t.Fatalf("the broker cannot hold %d pulls within %v", p.pulls, hold)
		}
	}
}

// heldPulls holds the parameters of the test. Its pulls differ in connection, queue and tag.
type heldPulls struct {
	server                           *server
	wire                             *wire
	wires                            []*wire
	connections, queues, tags, pulls int
	next                             int64 // next offset of the queue that gets the messages
}

// heldPull is one pull and its response.
type heldPull struct {
	queue int32
	tag   int
	until time.Time // when it times out
	at    time.Time // when it was answered
	pulled
	err error
}

const messageQueue, messageTag = 7, 3

// round sends all pulls and one message, and checks all responses. It returns false if the pulls timed out before the
// message was sent. Everything else was checked even then.
func (p *heldPulls) round(t *testing.T, hold time.Duration) bool {
	t.Helper()
	before := p.server.rss()
	until := time.Now().Add(hold)
	all := make([]heldPull, p.pulls)
	var answered, matched sync.WaitGroup
	answered.Add(len(all))
	var done atomic.Int64
	for i := range all {
		one := &all[i]
		one.queue, one.tag, one.until = int32(i%p.queues), i/p.queues%p.tags, until
		wanted := one.queue == messageQueue && one.tag == messageTag
		if wanted {
			matched.Add(1)
		}
		req := pull{topic: "held", queue: one.queue, tags: fmt.Sprint("tag-", one.tag), offset: p.offset(one.queue), hold: max(time.Until(until), time.Millisecond)}
		p.wires[i%len(p.wires)].c.Go(req.command(), hold+maxWait, func(answer *remoting.Command, err error) {
			if one.at, one.err = time.Now(), err; err == nil {
				one.pulled, one.err = pulledOf(answer)
			}
			done.Add(1)
			if wanted {
				matched.Done()
			}
			answered.Done()
		})
	}
	for _, w := range p.wires { // requests of a connection are served in order
		w.must(protocol.GetMaxOffset, protocol.QueueHeader{Topic: "held"}, nil)
	}
	inTime := done.Load() == 0
	each := (p.server.rss() - before) / int64(len(all))
	t.Logf("%d pulls held on %d connections, timeout in %v, %d bytes each; %v of CPU time per second", len(all), len(p.wires),
		time.Until(until).Round(time.Millisecond), each, p.server.processorTime(500*time.Millisecond)*2)
	if inTime && each > 4<<10 {
		t.Errorf("a held pull uses %d bytes", each)
	}
	sent := time.Now()
	p.wire.send(outgoing{topic: "held", queue: messageQueue, body: []byte("for one tag"), props: properties(true, "TAGS", fmt.Sprint("tag-", messageTag))})
	matched.Wait()
	inTime = inTime && time.Now().Before(until)
	t.Logf("all pulls for the message were answered %v after it was sent", time.Since(sent).Round(time.Microsecond))
	answered.Wait()
	t.Logf("all pulls were answered %v after their timeout", time.Since(until).Round(time.Millisecond))
	for i := range all {
		if fault := all[i].fault(p.next, sent, inTime); fault != "" {
			t.Fatalf("pull %d of queue %d for tag %d: %s", i, all[i].queue, all[i].tag, fault)
		}
	}
	p.next++
	return inTime
}

func (p *heldPulls) offset(queue int32) int64 {
	if queue == messageQueue {
		return p.next
	}
	return 0
}

// fault returns what is wrong with the response, or "". The message has offset next and was sent at the given time. If
// inTime is true, no pull timed out before the message was sent, so the pulls that want it must have got it.
func (o *heldPull) fault(next int64, sent time.Time, inTime bool) string {
	const clocks = 5 * time.Millisecond // timeouts in requests have a precision of 1 ms
	timeout := o.until.Add(-clocks)
	skipped := sent.Add(3*time.Second - clocks) // longpoll.DefaultMissDelay
	sameQueue := o.queue == messageQueue
	wanted := sameQueue && o.tag == messageTag
	switch {
	case o.err != nil:
		return o.err.Error()
	case wanted && o.code == protocol.Success:
		if len(o.messages) != 1 || o.messages[0].QueueOffset != next || string(o.messages[0].Body) != "for one tag" {
			return fmt.Sprintf("%d messages", len(o.messages))
		}
	case wanted && inTime:
		return fmt.Sprintf("code %d although its message was stored", o.code)
	case sameQueue && o.code == protocol.PullRetryImmediately:
		if o.NextBeginOffset != next+1 || o.at.Before(timeout) && o.at.Before(skipped) {
			return fmt.Sprintf("answered %v after a message with another tag, next offset %d", o.at.Sub(sent), o.NextBeginOffset)
		}
	case o.code != protocol.PullNotFound || o.at.Before(timeout):
		return fmt.Sprintf("code %d %s, %v before the timeout", o.code, o.remark, o.until.Sub(o.at))
	}
	return ""
}

// processorTime returns the CPU time, user and system, that the process uses during the given time.
func (p *process) processorTime(during time.Duration) time.Duration {
	p.t.Helper()
	before := p.ticks()
	time.Sleep(during)
	return (p.ticks() - before) * (time.Second / 100) // USER_HZ is 100 on all platforms of Linux
}

// ticks returns the sum of utime and stime, fields 14 and 15 of /proc/PID/stat.
func (p *process) ticks() time.Duration {
	p.t.Helper()
	cmd, _ := p.running()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", cmd.Process.Pid))
	if err != nil {
		p.t.Skip("needs /proc to read the CPU time of another process")
	}
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:])) // from field 3 on
	user, err1 := strconv.ParseInt(fields[11], 10, 64)
	system, err2 := strconv.ParseInt(fields[12], 10, 64)
	if err1 != nil || err2 != nil {
		p.t.Fatalf("stat %q", text)
	}
	return time.Duration(user + system)
}
