// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

const (
	// maxBatchBytes limits one batch, before and after decompression.
	maxBatchBytes = 16 << 20
	// waveBytes is the size from which converted batches are sent before more are read.
	waveBytes = 4 << 20
	// sharedBytes limits the size of the requests that are served together. The first of them waits for the others.
	sharedBytes = 1 << 20
	// answerBytes is about the memory for the answer to one topic or partition.
	answerBytes = 256
)

// production is a series of Produce requests that have arrived together. Their batches share requests to the brokers,
// and so the syncs of the log.
type production struct {
	conn     *conn
	settings BrokerSettings
	requests []*produceRequest // have been read completely
	// deadline ends the waits for brokers. The time in which the client sends does not count.
	deadline time.Time
	wave     []*sending // are converted, and not sent yet
	bytes    int        // is the memory of wave
}

// produceRequest is what remains of a request after its batches are read.
type produceRequest struct {
	call   *backend.Call
	id     int32
	silent bool // is true with acks=0, which asks for no response
	resp   kmsg.ProduceResponse
	err    error // is the reason why the request could not be read to its end
}

// produce serves the Produce request of a size with which the stream continues, and those that wait behind it. Every
// value of acks gets the guarantees that the brokers give to other clients.
func (c *conn) produce(size int) error {
	p := production{conn: c, settings: c.server.cfg.Broker()}
	var err error
	for total, more := size, true; more; total += size {
		if err = p.read(size); err != nil {
			break
		}
		c.awaitNext()
		size, more = c.nextProduce(sharedBytes - total)
	}
	p.flush()
	for _, r := range p.requests {
		if r.silent {
			continue
		}
		if err := c.respond(r.id, &r.resp); err != nil {
			return err
		}
	}
	return cmp.Or(err, c.fault)
}

// nextProduce returns the size of the next request if that has begun to arrive, is a Produce request, and has at most
// limit bytes. It does not wait for the client.
func (c *conn) nextProduce(limit int) (size int, ok bool) {
	if limit <= 0 || c.fault != nil {
		return 0, false
	}
	if len(c.next) == 0 {
		runtime.Gosched() // The goroutine of awaitNext gets the chance to look at the socket.
	}
	select {
	case err := <-c.next:
		if err == nil && c.reader.Buffered() >= frameStart {
			if size, key, err := c.peekFrame(); err == nil && key == kmsg.Produce && size <= limit {
				return size, true
			}
		}
		c.next <- err
	default:
	}
	return 0, false
}

// read reads one request, and adds its batches to the wave.
func (p *production) read(size int) error {
	c := p.conn
	in := produceStream{in: c.reader, left: 4 + size}
	var h head
	var acks int16
	var timeout time.Duration
	p.receive(func() {
		in.skip(4)
		h = in.head()
		if h.version >= 3 {
			in.text() // The batches of a transaction are refused.
		}
		acks = in.int16()
		timeout = time.Duration(in.int32()) * time.Millisecond
	})
	call, _, err := c.begin(h)
	if err := cmp.Or(err, in.err); err != nil {
		return err
	}
	if len(p.requests) == 0 {
		p.deadline = time.Now().Add(min(max(timeout, time.Second), 3*backend.Timeout))
	}
	r := &produceRequest{call: call, id: h.id, silent: acks == 0, resp: kmsg.ProduceResponse{Version: h.version}}
	r.resp.Topics = make([]kmsg.ProduceResponseTopic, p.count(&in))
	for i := 0; i < len(r.resp.Topics) && in.err == nil; i++ {
		p.readTopic(&in, r, &r.resp.Topics[i])
	}
	p.receive(func() { in.skip(in.left) })
	if r.err = in.err; r.err == nil {
		p.requests = append(p.requests, r)
	}
	return r.err
}

// receive calls read, which waits for the client.
func (p *production) receive(read func()) {
	began := time.Now()
	p.conn.receive(read)
	p.deadline = p.deadline.Add(time.Since(began))
}

// context returns the context for a wait. A producer with acks=0 may close its connection right after the request, so
// that does not end it.
func (p *production) context() (context.Context, context.CancelFunc) {
	return context.WithDeadline(p.conn.server.stopped, p.deadline)
}

// count reads the length of a list, and reserves the memory for its answers.
func (p *production) count(in *produceStream) (n int) {
	p.receive(func() { n = in.count() })
	if err := p.conn.reserve(p.conn.server.stopped, n*answerBytes); err != nil {
		in.err = refusal{err}
		return 0
	}
	return n
}

// readTopic reads the batches for one topic.
func (p *production) readTopic(in *produceStream, r *produceRequest, answer *kmsg.ProduceResponseTopic) {
	p.receive(func() { answer.Topic = in.text() })
	answer.Partitions = make([]kmsg.ProduceResponseTopicPartition, p.count(in))
	if in.err != nil {
		return
	}
	stored, refused := r.call.Topic(answer.Topic, auth.Pub)
	var t *backend.Topic
	for i := range answer.Partitions {
		s := &sending{request: r, name: answer.Topic, answer: &answer.Partitions[i]}
		s.answer.Default()
		s.answer.BaseOffset = -1
		var size int
		p.receive(func() { s.answer.Partition, size = in.int32(), in.size() })
		if in.err != nil {
			return
		}
		if refused == nil && (t == nil || int(s.answer.Partition) >= len(t.Queues)) {
			ctx, cancel := p.context()
			t, refused = r.call.Cluster.Numbered(ctx, stored, s.answer.Partition)
			cancel()
		}
		s.topic, s.err = t, refused
		p.readBatch(in, s, size)
		p.wave = append(p.wave, s)
		if p.bytes >= waveBytes && in.err == nil {
			p.flush()
		}
	}
}

// readBatch reads and converts a batch of a size. Afterwards, only the converted batch takes memory.
func (p *production) readBatch(in *produceStream, s *sending, size int) {
	if size > maxBatchBytes {
		s.err = backend.Refuse(kerr.MessageTooLarge, "the batch has %d bytes, and at most %d are allowed: lower batch.size", size, maxBatchBytes)
		p.receive(func() { in.skip(size) })
		return
	}
	memory := &p.conn.memory
	before := memory.Used()
	defer func() {
		memory.Set(before + cap(s.body))
		p.bytes += cap(s.body)
	}()
	encoded, release, err := p.conn.borrow(p.conn.server.stopped, size)
	if err != nil {
		in.err = refusal{err}
		return
	}
	defer release()
	p.receive(func() { in.read(encoded[:size]) })
	if in.err == nil {
		p.prepare(s, encoded[:size])
	}
}

// borrow returns an empty buffer for n bytes, and adds it to the memory of the request.
func (c *conn) borrow(ctx context.Context, n int) (buffer []byte, release func(), err error) {
	if err := c.reserve(ctx, n); err != nil {
		return nil, nil, err
	}
	buffer, release = remoting.Borrow(n)
	c.memory.Set(c.memory.Used() + cap(buffer) - n)
	return buffer, release, nil
}
