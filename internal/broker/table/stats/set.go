// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package stats

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/observe/histogram"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Names of counters, as tools ask for them (VIEW_BROKER_STATS_DATA). Topics and
// groups are keys like "topic" and "topic@group", the broker's own have its cluster's
// name as key.
const (
	TopicPutNums = "TOPIC_PUT_NUMS"
	TopicPutSize = "TOPIC_PUT_SIZE"
	GroupGetNums = "GROUP_GET_NUMS"
	GroupGetSize = "GROUP_GET_SIZE"
	SendBackNums = "SNDBCK_PUT_NUMS"
	DeadNums     = "DLQ_PUT_NUMS"

	// GroupCommitNums counts the messages by which committed offsets advance. RocketMQ does not have it.
	GroupCommitNums = "GROUP_COMMIT_NUMS"

	TopicPutLatency = "TOPIC_PUT_LATENCY" // ms; key "queue@topic"
	GroupGetLatency = "GROUP_GET_LATENCY" // ms; key "queue@topic@group" or, without details, "topic@group"

	GroupDiskNums  = "GROUP_GET_FROM_DISK_NUMS"
	GroupDiskSize  = "GROUP_GET_FROM_DISK_SIZE"
	BrokerDiskNums = "BROKER_GET_FROM_DISK_NUMS"
	BrokerDiskSize = "BROKER_GET_FROM_DISK_SIZE"

	// Of the queues of delayed messages; keys "topic@queue" and "topic@queue@group".
	QueuePutNums = "QUEUE_PUT_NUMS"
	QueuePutSize = "QUEUE_PUT_SIZE"
	QueueGetNums = "QUEUE_GET_NUMS"
	QueueGetSize = "QUEUE_GET_SIZE"

	BrokerPutNums              = "BROKER_PUT_NUMS"
	BrokerGetNums              = "BROKER_GET_NUMS"
	BrokerPutNumsWithoutSystem = "BROKER_PUT_NUMS_WITHOUT_SYSTEM_TOPIC"
	BrokerGetNumsWithoutSystem = "BROKER_GET_NUMS_WITHOUT_SYSTEM_TOPIC"
)

var names = []string{
	TopicPutNums, TopicPutSize, GroupGetNums, GroupGetSize, SendBackNums, DeadNums, TopicPutLatency, GroupGetLatency,
	GroupDiskNums, GroupDiskSize, BrokerDiskNums, BrokerDiskSize, QueuePutNums, QueuePutSize, QueueGetNums, QueueGetSize,
	BrokerPutNums, BrokerGetNums, BrokerPutNumsWithoutSystem, BrokerGetNumsWithoutSystem, GroupCommitNums,
}

// How often samples are taken.
const (
	minuteStep = 10 * time.Second
	hourStep   = 10 * time.Minute
	dayStep    = time.Hour
)

// Options of a Set.
type Options struct {
	Cluster  string
	IsSystem func(topic string) bool // its messages do not count in DayTotals
	// Store returns the store's running totals for the rates of Rates.
	Store func() Totals
	// Commits calls add with the messages by which the offsets of groups have advanced since the last call. It may be nil.
	Commits func(add func(topic, group string, messages int64))
	// Details: latencies of pulls by queue, and the counters of queues (enableDetailStat).
	Details bool
	Now     func() time.Time // nil: time.Now
}

// Set holds all counters of a broker. Counting takes no lock, and allocates only for new names.
type Set struct {
	o      Options
	byName map[string]*nametable.Table[counter] // fixed
	own    map[string]*counter                  // the broker's, fixed
	put    families
	puts   *nametable.Table[puts]
	get    families
	rates  rates
	// Latencies of puts and pulls.
	putTook, getTook *nametable.Table[counter]

	mu   sync.Mutex // samples, days
	days days
}

// families are the counters that one event increases.
type families struct {
	nums, size            *nametable.Table[counter]
	broker, withoutSystem *counter
}

// MessageType is the type of a sent message (RocketMQ: TopicMessageType).
type MessageType uint8

// Message types.
const (
	Normal MessageType = iota
	FIFO               // with a sharding key
	Delay              // with a delay level or a delivery time
	Transaction
	messageTypes
)

func (t MessageType) String() string {
	return [messageTypes]string{"normal", "fifo", "delay", "transaction"}[t]
}

// SizeBounds are the bounds of message sizes in bytes (RocketMQ: rocketmq_message_size).
var SizeBounds = histogram.Bounds{1 << 10, 4 << 10, 512 << 10, 1 << 20, 2 << 20, 4 << 20}

// puts are the counters of a topic, so that a message needs only one look-up.
type puts struct {
	nums, size *counter
	sizes      [messageTypes]vsync.Pointer[histogram.Histogram] // nil: no message of the type
	commits    vsync.Pointer[histogram.Histogram]               // time from half message to commit, s; nil: none
	rollbacks  atomic.Int64
}

// CommitBounds are the bounds of the times that transactions take, in seconds (RocketMQ: rocketmq_finish_message_latency).
var CommitBounds = histogram.Bounds{5, 60, 600, 3600, 43200, 86400}

// inUse returns the histogram in p, which it creates if there is none.
func inUse(p *vsync.Pointer[histogram.Histogram]) *histogram.Histogram {
	if h := p.Load(); h != nil {
		return h
	}
	p.CompareAndSwap(nil, new(histogram.Histogram))
	return p.Load()
}

// New returns a Set without counts. Run must be called to take samples.
func New(o Options) *Set {
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Set{o: o, byName: map[string]*nametable.Table[counter]{}, own: map[string]*counter{}, puts: nametable.New[puts]()}
	for _, name := range names {
		s.byName[name] = nametable.New[counter]()
		if strings.HasPrefix(name, "BROKER_") {
			s.own[name] = s.counter(name, o.Cluster)
		}
	}
	s.put = families{s.byName[TopicPutNums], s.byName[TopicPutSize], s.own[BrokerPutNums], s.own[BrokerPutNumsWithoutSystem]}
	s.get = families{s.byName[GroupGetNums], s.byName[GroupGetSize], s.own[BrokerGetNums], s.own[BrokerGetNumsWithoutSystem]}
	s.putTook, s.getTook = s.byName[TopicPutLatency], s.byName[GroupGetLatency]
	s.days.start(o.Now())
	return s
}

// Put counts stored messages of one type.
func (s *Set) Put(topic string, t MessageType, messages, bytes int) {
	sizes := s.countPuts(topic, t, 1, int64(messages), int64(bytes))
	sizes.ObserveMany(SizeBounds, int64(bytes), int64(messages))
}

// PutEach has the same effect as one call of Put for each of several adjacent records. The records begin at the given
// physical offsets, and the last one ends at end.
func (s *Set) PutEach(topic string, t MessageType, offsets []int64, end int64) {
	n := int64(len(offsets))
	sizes := s.countPuts(topic, t, n, n, end-offsets[0])
	bucketOf := func(i int) int {
		next := end
		if i+1 < len(offsets) {
			next = offsets[i+1]
		}
		bucket, _ := slices.BinarySearch(SizeBounds, next-offsets[i])
		return bucket
	}
	// Neighbours whose sizes are in the same bucket are observed together.
	first, bucket := 0, bucketOf(0)
	for i := 1; i < len(offsets); i++ {
		if next := bucketOf(i); next != bucket {
			sizes.ObserveMany(SizeBounds, offsets[i]-offsets[first], int64(i-first))
			first, bucket = i, next
		}
	}
	sizes.ObserveMany(SizeBounds, end-offsets[first], n-int64(first))
}

// countPuts adds sends to the counters of their topic and of the broker. It returns the histogram for the sizes of
// their messages.
func (s *Set) countPuts(topic string, t MessageType, sends, messages, bytes int64) *histogram.Histogram {
	p := s.putsOf(topic)
	p.nums.addMany(messages, sends)
	p.size.addMany(bytes, sends)
	s.put.count(messages, sends, s.o.IsSystem(topic))
	return inUse(&p.sizes[t])
}

func (s *Set) putsOf(topic string) *puts {
	p := s.puts.Get(topic)
	if p == nil {
		p, _ = s.puts.GetOrPut(strings.Clone(topic), func() *puts {
			return &puts{nums: lookUp(s.put.nums, topic), size: lookUp(s.put.size, topic)}
		})
	}
	return p
}

// Committed counts a transaction that was committed, with the time since its half message was stored.
func (s *Set) Committed(topic string, took time.Duration) {
	inUse(&s.putsOf(topic).commits).Observe(CommitBounds, int64(took/time.Second))
}

// RolledBack counts a transaction that was rolled back.
func (s *Set) RolledBack(topic string) { s.putsOf(topic).rollbacks.Add(1) }

// Puts are the counters of a topic since the start.
type Puts struct {
	Topic     string
	Sizes     map[MessageType]*histogram.Histogram // of messages, with SizeBounds
	Commits   *histogram.Histogram                 // with CommitBounds; nil: none
	Rollbacks int64
}

// AllPuts returns the counters of all topics, in no order.
func (s *Set) AllPuts() []Puts {
	var all []Puts
	s.puts.Each(func(topic string, p *puts) bool {
		c := Puts{Topic: topic, Sizes: map[MessageType]*histogram.Histogram{}, Commits: p.commits.Load(), Rollbacks: p.rollbacks.Load()}
		for t := range p.sizes {
			if h := p.sizes[t].Load(); h != nil {
				c.Sizes[MessageType(t)] = h
			}
		}
		all = append(all, c)
		return true
	})
	return all
}

// GroupCount is the value of a counter of a topic and a group.
type GroupCount struct {
	Topic, Group string
	Value        int64
}

// Groups returns the counters with this name of all topics and groups, in no order.
func (s *Set) Groups(name string) []GroupCount {
	var all []GroupCount
	s.byName[name].Each(func(key string, c *counter) bool {
		if topic, group, ok := protocol.SplitGroupKey(key); ok {
			all = append(all, GroupCount{topic, group, c.value.Load()})
		}
		return true
	})
	return all
}

// CountedAs returns the topic under which the consumption of a topic is counted. For a lite topic that is its parent, because there can be
// millions.
func CountedAs(topic string) string {
	if parent, _, ok := protocol.SplitLiteQueue(topic); ok {
		return parent
	}
	return topic
}

// Get counts messages that were delivered to a group.
func (s *Set) Get(group, topic string, messages, bytes int) {
	var buf [512]byte
	key := append(append(append(buf[:0], CountedAs(topic)...), '@'), group...)
	lookUpBytes(s.get.nums, key).add(int64(messages))
	lookUpBytes(s.get.size, key).add(int64(bytes))
	s.get.count(int64(messages), 1, s.o.IsSystem(topic))
}

// Messages that are stored in less than a millisecond add nothing to the sum. Only one in quickShare of them is counted, with
// the weight quickShare, because looking up the counter costs more than everything else here. The first quickFrom messages of a
// broker are all counted.
const (
	quickShare = 16
	quickFrom  = 1000
)

// PutTook records the time that each of several sends to a queue took.
func (s *Set) PutTook(topic string, queue int32, sends int, took time.Duration) {
	ms, times := took.Milliseconds(), int64(sends)
	if ms == 0 && sends == 1 && s.put.broker.value.Load() >= quickFrom {
		if rand.Uint32N(quickShare) != 0 {
			return
		}
		times = quickShare
	}
	var buf [512]byte
	key := append(append(strconv.AppendInt(buf[:0], int64(queue), 10), '@'), topic...)
	lookUpBytes(s.putTook, key).addMany(ms*times, times)
}

// GetTook records the time of a pull that found messages.
func (s *Set) GetTook(group, topic string, queue int32, took time.Duration) {
	var buf [512]byte
	key := buf[:0]
	if s.o.Details {
		key = append(strconv.AppendInt(key, int64(queue), 10), '@')
	}
	key = append(append(append(key, CountedAs(topic)...), '@'), group...)
	lookUpBytes(s.getTook, key).add(took.Milliseconds())
}

// GetFromDisk counts delivered messages that were not in memory (RocketMQ has these counters but no longer updates them).
func (s *Set) GetFromDisk(group, topic string, messages, bytes int) {
	key := CountedAs(topic) + "@" + group
	s.counter(GroupDiskNums, key).add(int64(messages))
	s.counter(GroupDiskSize, key).add(int64(bytes))
	s.own[BrokerDiskNums].add(int64(messages))
	s.own[BrokerDiskSize].add(int64(bytes))
}

// Delay counts messages that were stored in the queue of a delay level.
func (s *Set) Delay(topic string, queue int32, messages, bytes int) {
	if s.o.Details {
		key := topic + "@" + strconv.Itoa(int(queue))
		s.counter(QueuePutNums, key).add(int64(messages))
		s.counter(QueuePutSize, key).add(int64(bytes))
	}
}

// Delayed counts delayed messages that were moved to their topic. group stands for the broker.
func (s *Set) Delayed(group, from string, queue int32, topic string, messages, bytes int) {
	key := from + "@" + group
	s.counter(GroupGetNums, key).add(int64(messages))
	s.counter(GroupGetSize, key).add(int64(bytes))
	if s.o.Details {
		key = from + "@" + strconv.Itoa(int(queue)) + "@" + group
		s.counter(QueueGetNums, key).add(int64(messages))
		s.counter(QueueGetSize, key).add(int64(bytes))
	}
	s.Put(topic, Delay, messages, bytes)
}

func (f *families) count(messages, events int64, system bool) {
	f.broker.addMany(messages, events)
	if !system {
		f.withoutSystem.addMany(messages, events)
	}
}

// SendBack counts a message that a group failed to consume and sent back.
func (s *Set) SendBack(group, topic string) {
	s.counter(SendBackNums, CountedAs(topic)+"@"+group).add(1)
}

// Dead counts a message that became a dead letter of a group.
func (s *Set) Dead(group, topic string) { s.counter(DeadNums, CountedAs(topic)+"@"+group).add(1) }

func (s *Set) counter(name, key string) *counter { return lookUp(s.byName[name], key) }

func lookUp(t *nametable.Table[counter], key string) *counter {
	if c := t.Get(key); c != nil {
		return c
	}
	c, _ := t.GetOrPut(strings.Clone(key), func() *counter { return new(counter) })
	return c
}

func lookUpBytes(t *nametable.Table[counter], key []byte) *counter {
	if c := t.GetBytes(key); c != nil {
		return c
	}
	return lookUp(t, string(key))
}

// View returns the windows of a counter, and false if there is no counter of that name and key.
func (s *Set) View(name, key string) (protocol.BrokerStatsData, bool) {
	c := s.find(name, key)
	if c == nil {
		return protocol.BrokerStatsData{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return protocol.BrokerStatsData{StatsMinute: c.minute.item(), StatsHour: c.hour.item(), StatsDay: c.day.item()}, true
}

func (s *Set) find(name, key string) *counter {
	if t := s.byName[name]; t != nil {
		return t.Get(key)
	}
	return nil
}

// PutRate returns the messages per second that were stored in a topic in the last minute.
func (s *Set) PutRate(topic string) float64 { return s.rate(TopicPutNums, topic) }

// PutRates returns PutRate of all topics with messages in the last minute.
func (s *Set) PutRates() map[string]float64 {
	rates := map[string]float64{}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put.nums.Each(func(topic string, c *counter) bool {
		if rate := c.minute.item().Tps; rate > 0 {
			rates[topic] = rate
		}
		return true
	})
	return rates
}

// GetRate returns the messages per second of a topic that were delivered to a group in the last minute.
func (s *Set) GetRate(group, topic string) float64 { return s.rate(GroupGetNums, topic+"@"+group) }

// CommitRate returns the messages per second of a topic that a group has consumed in the last minute. Clients pull ahead, so it may be
// lower than GetRate.
func (s *Set) CommitRate(group, topic string) float64 {
	return s.rate(GroupCommitNums, topic+"@"+group)
}

func (s *Set) rate(name, key string) float64 {
	c := s.find(name, key)
	if c == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return c.minute.item().Tps
}

// RemoveTopic removes the counters of a topic.
func (s *Set) RemoveTopic(topic string) {
	s.forget(func(key string) bool {
		if queue, rest, ok := strings.Cut(key, "@"); ok && isNumber(queue) && (rest == topic || strings.HasPrefix(rest, topic+"@")) {
			return true // a latency
		}
		return key == topic || strings.HasPrefix(key, topic+"@")
	})
}

func isNumber(text string) bool {
	_, err := strconv.Atoi(text)
	return err == nil
}

// RemoveGroup removes the counters of a group.
func (s *Set) RemoveGroup(group string) {
	s.forget(func(key string) bool { return strings.HasSuffix(key, "@"+group) })
}

func (s *Set) forget(matches func(key string) bool) {
	defer s.forgetPuts()
	for name, t := range s.byName {
		if s.own[name] != nil {
			continue
		}
		t.Each(func(key string, _ *counter) bool {
			if matches(key) {
				t.Delete(key)
			}
			return true
		})
	}
}

// forgetPuts removes topics whose counters were removed.
func (s *Set) forgetPuts() {
	s.puts.Each(func(topic string, p *puts) bool {
		if s.put.nums.Get(topic) != p.nums || s.put.size.Get(topic) != p.size {
			s.puts.Delete(topic)
		}
		return true
	})
}

// Run takes samples until ctx ends.
func (s *Set) Run(ctx context.Context) error {
	ticks := []struct {
		every time.Duration
		do    func(time.Time)
	}{{time.Second, s.second}, {minuteStep, s.sampleMinute}, {hourStep, s.sampleHour}, {dayStep, s.sampleDay}}
	next := make([]time.Time, len(ticks))
	for i, t := range ticks {
		next[i] = time.Now().Add(t.every)
	}
	ticker := time.NewTimer(sleep.UntilBeat(time.Second))
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-ticker.C:
			ticker.Reset(sleep.UntilBeat(time.Second))
			for i, t := range ticks {
				if now.After(next[i].Add(-time.Second / 2)) { // the ticker is not exact
					t.do(now)
					next[i] = now.Add(t.every)
				}
			}
		}
	}
}

func (s *Set) second(now time.Time) {
	if s.o.Store != nil {
		s.rates.take(now, s.o.Store())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.days.pass(now, s.own[BrokerPutNumsWithoutSystem].value.Load(), s.own[BrokerGetNumsWithoutSystem].value.Load())
}

func (s *Set) sampleMinute(now time.Time) {
	if s.o.Commits != nil {
		s.o.Commits(func(topic, group string, messages int64) {
			s.counter(GroupCommitNums, CountedAs(topic)+"@"+group).add(messages)
			if protocol.IsPlainLMQ(topic) {
				s.counter(GroupCommitNums, protocol.AllLightQueues+"@"+group).add(messages)
			}
		})
	}
	s.sample(now, func(c *counter, at sample) { c.minute = c.minute.take(at, minuteStep, minuteSamples) })
}

func (s *Set) sampleHour(now time.Time) {
	s.sample(now, func(c *counter, at sample) { c.hour = c.hour.take(at, hourStep, hourSamples) })
}

// sampleDay also removes counters that did not increase for a day.
func (s *Set) sampleDay(now time.Time) {
	s.sample(now, func(c *counter, at sample) { c.day = c.day.take(at, dayStep, daySamples) })
	defer s.forgetPuts()
	for name, t := range s.byName {
		if s.own[name] != nil {
			continue
		}
		t.Each(func(key string, c *counter) bool {
			if s.idle(c) {
				t.Delete(key)
			}
			return true
		})
	}
}

func (s *Set) idle(c *counter) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(c.day) == daySamples && c.day[0].value == c.value.Load()
}

func (s *Set) sample(now time.Time, take func(*counter, sample)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.byName {
		t.Each(func(_ string, c *counter) bool {
			take(c, sample{at: now.UnixNano(), value: c.value.Load(), times: c.times.Load()})
			return true
		})
	}
}
