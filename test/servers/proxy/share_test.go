// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// worker is a consumer that receives all the time, and acknowledges only when the test says so.
type worker struct {
	*client
	receives atomic.Int32

	mu   sync.Mutex
	held []*pb.Message
}

// work starts a consumer. It has a receive in progress for each list of requests, and sends those of a list in turn.
func (c *client) work(lists ...[]*pb.ReceiveMessageRequest) *worker {
	w := &worker{client: c}
	var running sync.WaitGroup
	c.t.Cleanup(func() {
		_ = c.conn.Close()
		running.Wait()
	})
	for _, list := range lists {
		running.Go(func() {
			for i := 0; w.receiveOnce(list[i%len(list)]); i++ {
			}
		})
	}
	return w
}

func (w *worker) receiveOnce(req *pb.ReceiveMessageRequest) bool {
	w.receives.Add(1)
	req.LongPollingTimeout, req.AttemptId = durationpb.New(20*time.Second), new(message.NewUniqueID())
	stream, err := w.ReceiveMessage(w.ctx, req)
	if err != nil {
		return false
	}
	for {
		frame, err := stream.Recv()
		switch {
		case err != nil:
			return false
		case frame.GetDeliveryTimestamp() != nil:
			return true
		case frame.GetMessage() != nil:
			w.mu.Lock()
			w.held = append(w.held, frame.GetMessage())
			w.mu.Unlock()
		}
	}
}

func (w *worker) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.held)
}

// pop removes the oldest message from the worker, and returns its handle.
func (w *worker) pop() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.held[0]
	w.held = w.held[1:]
	return handleOf(m)
}

// holds expects the numbers of messages that some workers hold after a time.
func holds(t *testing.T, after time.Duration, workers []*worker, want ...int) {
	t.Helper()
	time.Sleep(after)
	var got []int
	for _, w := range workers {
		got = append(got, w.count())
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the workers hold %v messages, want %v", got, want)
	}
}

// pushWorker starts a push consumer of the topic T, which has a receive at each broker group.
func (r *rig) pushWorker() *worker {
	var lists [][]*pb.ReceiveMessageRequest
	for i := range r.brokers {
		req := pushOf("T")
		req.MessageQueue.Broker.Name = fmt.Sprintf("broker-%c", 'a'+i)
		lists = append(lists, []*pb.ReceiveMessageRequest{req})
	}
	return r.connect().work(lists...)
}

// simpleWorker starts a simple consumer, which asks for its topics in turn.
func (r *rig) simpleWorker(invisible time.Duration, topics ...string) *worker {
	var list []*pb.ReceiveMessageRequest
	for _, topic := range topics {
		list = append(list, receiveOf(topic, invisible))
	}
	return r.subscriber(topics...).work(list)
}

func (r *rig) subscriber(topics ...string) *client {
	c, settings := r.connect(), consumerOf("G", topics...)
	settings.ClientType = pb.ClientType_SIMPLE_CONSUMER.Enum()
	c.settings(settings)
	return c
}

// jobsAt stores a batch of messages in the topic T at one broker.
func (r *rig) jobsAt(addr string, n int) {
	r.t.Helper()
	var body []byte
	for range n {
		body = message.AppendBatchItem(body, message.BatchItem{Body: []byte("job")})
	}
	req := &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte("T"), Batch: true}
	if resp := r.ask(addr, protocol.SendBatchMessage, req, body); resp.Code != protocol.Success {
		r.t.Fatal(resp.Remark)
	}
}

func (r *rig) limit(prefetch string, ordered bool) {
	r.group("G", func(g *protocol.SubscriptionGroupConfig) {
		g.Attributes, g.ConsumeMessageOrderly = map[string]string{"+" + protocol.AttrPrefetch: prefetch}, ordered
	})
}

// eachKind runs a test in virtual time with push consumers and with simple ones, on one server and on three.
func eachKind(t *testing.T, test func(t *testing.T, r *rig, hire func() *worker)) {
	t.Parallel()
	for _, name := range []string{"push", "simple", "push-cluster", "simple-cluster"} {
		virtual.Run(t, name, func(t *testing.T) {
			r := start(t, options{brokers: 3 * strings.Count(name, "cluster")})
			r.topic("T", 1, "")
			test(t, r, func() *worker {
				defer time.Sleep(time.Second)
				if strings.HasPrefix(name, "push") {
					return r.pushWorker()
				}
				return r.simpleWorker(time.Hour, "T")
			})
		})
	}
}

func TestWaitingMembersShareWhatArrives(t *testing.T) {
	eachKind(t, func(t *testing.T, r *rig, hire func() *worker) {
		workers := []*worker{hire(), hire()}
		r.jobsAt(r.brokers[0], 12)
		holds(t, time.Second, workers, 6, 6)
		workers = append(workers, hire())
		for range 4 {
			r.sendAt(r.brokers[0], "job")
		}
		holds(t, time.Second, workers, 6, 6, 4)
		r.jobsAt(r.brokers[0], 5)
		holds(t, time.Second, workers, 7, 7, 7)
		expect(t, pb.Code_OK, workers[1].ack("T", workers[1].pop()))
		r.sendAt(r.brokers[0], "job")
		holds(t, time.Second, workers, 7, 7, 7)
	})
}

func TestMemberThatHasGoneDelaysTheOthersOnlyBriefly(t *testing.T) {
	eachKind(t, func(t *testing.T, r *rig, hire func() *worker) {
		workers := []*worker{hire(), hire(), hire(), hire()}
		for _, w := range workers[:3] {
			must(t, w.conn.Close())
		}
		time.Sleep(time.Second)
		r.sendAt(r.brokers[0], "job")
		holds(t, 20*time.Millisecond, workers, 0, 0, 0, 1)
		r.jobsAt(r.brokers[0], 11)
		holds(t, 300*time.Millisecond, workers, 0, 0, 0, 12)
	})
}

func TestPrefetchLimitsAMemberInTheWholeCluster(t *testing.T) {
	eachKind(t, func(t *testing.T, r *rig, hire func() *worker) {
		r.limit("1", false)
		for _, addr := range r.brokers {
			r.jobsAt(addr, 12/len(r.brokers))
		}
		first := hire()
		workers := []*worker{first, hire()}
		holds(t, 0, workers, 1, 1)
		before := first.receives.Load()
		holds(t, 100*time.Second, workers, 1, 1) // beyond the first invisible time of a push consumer
		if n := int(first.receives.Load() - before); n > 6*len(r.brokers) {
			t.Errorf("a member at its limit has made %d receives in 100 s", n)
		}
		for range 6 {
			expect(t, pb.Code_OK, first.ack("T", first.pop()))
			holds(t, 50*time.Millisecond, workers, 1, 1)
		}
		expect(t, pb.Code_OK, first.change("T", first.pop(), time.Hour)) // a retry
		holds(t, 50*time.Millisecond, workers, 1, 1)
		r.limit("2", false)
		holds(t, 2*time.Second, workers, 2, 2)
		r.limit("0", false)
		time.Sleep(2 * time.Second)
		r.jobsAt(r.brokers[0], 1000)
		time.Sleep(time.Second)
		if n := first.count() + workers[1].count(); n != 1005 {
			t.Errorf("without a limit, the workers hold %d messages, want 1005", n)
		}
	})
}

func TestPrefetchFreesAMemberWhoseMessageHasExpired(t *testing.T) {
	t.Parallel()
	for _, ordered := range []bool{false, true} {
		virtual.Run(t, fmt.Sprint("ordered=", ordered), func(t *testing.T) {
			r := start(t, options{brokers: 3})
			r.topic("T", 1, "")
			r.limit("1", ordered)
			for _, addr := range r.brokers {
				r.jobsAt(addr, 2)
			}
			workers := []*worker{r.simpleWorker(10*time.Second, "T")}
			holds(t, 9*time.Second, workers, 1)
			holds(t, 2*time.Second, workers, 2)
			holds(t, 10*time.Second, workers, 3)
		})
	}
}

func TestPrefetchAllowsARepeatedOrderedPop(t *testing.T) {
	virtual.Test(t, testPrefetchAllowsARepeatedOrderedPop)
}

func testPrefetchAllowsARepeatedOrderedPop(t *testing.T) {
	r := start(t, options{brokers: 2})
	r.topic("T", 1, "")
	r.limit("1", true)
	r.jobsAt(r.brokers[1], 3)
	c, req := r.connect(), receiveOf("T", time.Hour)
	req.AttemptId = new("lost")
	c.take(1, req)
	c.begin("T")
	c.take(1, req)
}

// One of the three broker groups adds up what the member holds.
func TestPrefetchOutlivesEachBrokerGroup(t *testing.T) {
	t.Parallel()
	for stopped := range 3 {
		virtual.Run(t, fmt.Sprint(stopped), func(t *testing.T) {
			r := start(t, options{brokers: 3})
			r.topic("T", 1, "")
			r.limit("2", false)
			r.jobsAt(r.brokers[(stopped+1)%3], 10)
			workers := []*worker{r.simpleWorker(time.Hour, "T")}
			holds(t, time.Second, workers, 2)
			r.cluster.Brokers[stopped].Stop()
			expect(t, pb.Code_OK, workers[0].ack("T", workers[0].pop()))
			holds(t, 3*time.Second, workers, 2)
			time.Sleep(20 * time.Second)
			r.jobsAt(r.brokers[(stopped+2)%3], 10)
			holds(t, 20*time.Second, workers, 2)
		})
	}
}

func TestSimpleConsumerDoesNotWaitAtAnEmptyTopic(t *testing.T) {
	t.Parallel()
	for _, brokers := range []int{0, 3} {
		virtual.Run(t, fmt.Sprint(brokers), func(t *testing.T) {
			r := start(t, options{brokers: brokers})
			for _, topic := range []string{"T", "U", "V"} {
				r.topic(topic, 1, "")
			}
			workers := []*worker{r.simpleWorker(time.Hour, "U", "V", "T")}
			holds(t, 61*time.Second, workers, 0)
			if n := workers[0].receives.Load(); n != 4 {
				t.Errorf("an idle consumer has begun %d receives in 61 s, want 4", n)
			}
			time.Sleep(time.Second)
			r.jobsAt(r.brokers[len(r.brokers)-1], 200)
			holds(t, 100*time.Millisecond, workers, 200)
		})
	}
}

func TestUnreadTopicCausesNoBusyLoop(t *testing.T) { virtual.Test(t, testUnreadTopicCausesNoBusyLoop) }

func testUnreadTopicCausesNoBusyLoop(t *testing.T) {
	r := start(t, options{})
	r.topic("T", 1, "")
	r.topic("U", 1, "")
	r.jobsAt(r.brokers[0], 1)
	w := r.subscriber("T", "U", "missing").work([]*pb.ReceiveMessageRequest{receiveOf("U", time.Hour)})
	time.Sleep(time.Minute)
	if n := w.receives.Load(); n > 4*60 {
		t.Errorf("the consumer has made %d receives in a minute", n)
	}
	r.connect().send(newMessage("U", "m"))
	holds(t, 100*time.Millisecond, []*worker{w}, 1)
}
