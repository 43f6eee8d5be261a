// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/goddard-mq/goddard/internal/routing/tunnel"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMain(m *testing.M) {
	testrun.Parallelize()
	goleak.VerifyTestMain(m)
}

// broker stores messages in memory and misbehaves on request, which a real one does
// not: that is what the measurement is tested with.
type broker struct {
	addr string
	dial tunnel.DialFunc

	mu     sync.Mutex
	queues map[int32][][]byte // records
	asked  map[int32]int64    // offset of the last pull, by queue
	known  bool               // whether the topic exists

	sends   atomic.Int64
	onSend  func(n int64, x *remoting.Exchange) // called for each send before it is taken, on the connection's goroutine
	refused atomic.Int32                        // code to answer sends with; 0: take them
	holds   bool                                // whether a pull that finds nothing is held for a moment

	committed atomic.Int64
	faults    atomic.Int64 // commits that do not match a half message
}

func startBroker(t *testing.T, b *broker) *broker {
	t.Helper()
	b.queues, b.asked = map[int32][][]byte{}, map[int32]int64{}
	l := testport.Listen(t)
	b.addr = l.Addr().String()
	b.dial = testport.Dialer(t)
	s := remoting.NewServer(b, remoting.DefaultConfig())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = s.Serve(l)
	}()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_ = s.Shutdown(ctx)
		<-ended
	})
	return b
}

func (b *broker) ServeCommand(x *remoting.Exchange) {
	resp := &remoting.Command{}
	switch q := &x.Request; q.Code {
	case protocol.SendMessageV2, protocol.SendBatchMessage:
		resp = b.send(x)
	case protocol.EndTransaction:
		resp = b.commit(x)
	case protocol.PullMessage:
		resp = b.pull(x)
		if resp == nil {
			return
		}
	case protocol.UpdateAndCreateTopic:
		b.mu.Lock()
		b.known = true
		b.mu.Unlock()
	case protocol.GetTopicConfig:
		b.mu.Lock()
		defer b.mu.Unlock()
		if !b.known {
			resp.Code, resp.Remark = protocol.TopicNotExist, "no such topic"
			break
		}
		c := protocol.NewTopicConfig(q.Fields.Text("topic"))
		c.ReadQueueNums, c.WriteQueueNums = 2, 2
		resp.Body = javajson.Marshal(c, javajson.Bare)
	case protocol.GetMinOffset, protocol.GetMaxOffset:
		b.mu.Lock()
		defer b.mu.Unlock()
		id, _ := strconv.Atoi(q.Fields.Text("queueId"))
		var a protocol.OffsetResponse
		if q.Code == protocol.GetMaxOffset {
			a.Offset = int64(len(b.queues[int32(id)]))
		}
		resp.Header = a
	default:
		resp.Code = protocol.RequestCodeNotSupported
	}
	x.ReplyTo().Queue(resp)
}

func (b *broker) send(x *remoting.Exchange) *remoting.Command {
	time.Sleep(200 * time.Microsecond) // lets virtual time pass in a closed loop
	n := b.sends.Add(1)
	if b.onSend != nil {
		b.onSend(n, x)
	}
	if code := b.refused.Load(); code != 0 {
		return &remoting.Command{Code: code, Remark: "not now"}
	}
	var h protocol.SendRequest
	if err := h.DecodeV2(x.Request.Fields); err != nil {
		return &remoting.Command{Code: protocol.SystemError, Remark: err.Error()}
	}
	id := message.OffsetID(x.Conn.RemoteAddrPort(), logOffset(h.QueueID, int64(len(b.queueOf(h.QueueID)))))
	items := []message.BatchItem{{Body: x.Request.Body, Properties: h.Properties}}
	if h.Batch {
		items = nil
		_ = message.EachBatchItem(x.Request.Body, func(it message.BatchItem) error { items = append(items, it); return nil })
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, it := range items {
		q := b.queues[h.QueueID]
		b.queues[h.QueueID] = append(q, message.AppendRecord(nil, &message.Record{
			QueueID: h.QueueID, QueueOffset: int64(len(q)), BornTimestamp: h.BornTimestamp, BornHost: x.Conn.RemoteAddrPort(),
			StoreHost: x.Conn.RemoteAddrPort(), Body: it.Body, Topic: h.Topic, Properties: it.Properties,
		}))
	}
	return &remoting.Command{Header: &protocol.SendResponse{QueueID: h.QueueID, QueueOffset: int64(len(b.queues[h.QueueID]) - 1), MessageID: []byte(id)}}
}

func (b *broker) queueOf(id int32) [][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queues[id]
}

// logOffset returns a physical offset for a message, from which its queue can be computed.
func logOffset(queue int32, offset int64) int64 { return offset<<8 + int64(queue) }

// commit checks that the request is about a half message of the same id.
func (b *broker) commit(x *remoting.Exchange) *remoting.Command {
	var h protocol.EndTransactionHeader
	err := header.Decode(x.Request.Fields, &h)
	q := b.queueOf(int32(h.CommitLogOffset & 0xFF))
	var r message.Record
	if at := h.CommitLogOffset >> 8; err == nil && at == h.TranStateTableOffset && at < int64(len(q)) {
		_, err = message.DecodeRecord(q[at], &r, false)
	}
	p := message.ParseProperties(r.Properties)
	if err != nil || p[message.PropUniqueKey] != h.MsgID || h.MsgID != h.TransactionID || p[message.PropTransaction] != "true" ||
		p[message.PropProducerGroup] != h.ProducerGroup || h.CommitOrRollback != message.TransactionCommit {
		b.faults.Add(1)
	}
	b.committed.Add(1)
	return &remoting.Command{}
}

func (b *broker) pull(x *remoting.Exchange) *remoting.Command {
	var h protocol.PullRequest
	if err := h.Decode(x.Request.Fields); err != nil {
		return &remoting.Command{Code: protocol.SystemError, Remark: err.Error()}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.asked[h.QueueID] = h.QueueOffset
	q := b.queues[h.QueueID]
	next := min(h.QueueOffset+int64(h.MaxMessages), int64(len(q)))
	resp := &remoting.Command{}
	for _, r := range q[min(h.QueueOffset, int64(len(q))):next] {
		resp.Body = append(resp.Body, r...)
	}
	resp.Header = header.Of(&nextOffset{next})
	if len(resp.Body) == 0 {
		resp.Code = protocol.PullNotFound
		if b.holds {
			reply := x.ReplyTo()
			time.AfterFunc(2*quickResponse, func() { reply.Send(resp) })
			return nil
		}
	}
	return resp
}

// caughtUp waits until the next pull of each of n queues is at the end of the queue.
func (b *broker) caughtUp(t *testing.T, n int) {
	t.Helper()
	there := func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		for id, offset := range b.asked {
			if offset < int64(len(b.queues[id])) {
				return false
			}
		}
		return len(b.asked) == n
	}
	for until := time.Now().Add(time.Minute); !there(); time.Sleep(time.Millisecond) {
		if time.Now().After(until) {
			t.Error("the consumer does not catch up")
			return
		}
	}
}

type nextOffset struct {
	NextBeginOffset int64 `header:"nextBeginOffset"`
}
