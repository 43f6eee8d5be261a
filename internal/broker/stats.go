// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Numbers for tools and dashboards: GET_TOPIC_STATS_INFO (202), GET_CONSUME_STATS (208), QUERY_CONSUME_TIME_SPAN (303),
// VIEW_BROKER_STATS_DATA (315), GET_BROKER_CONSUME_STATS (317).
//
// Not done: the commercial counters of 315, those of popped messages, and the moment values of how far pulls lag behind,
// which no request asks for.

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// statsStore is the part of store.Store that statsHandler uses.
type statsStore interface {
	QueueRange(topic string, queueID int32) (min, max int64)
	EarliestTime(topic string, queueID int32) int64
	TimeOf(topic string, queueID int32, offset int64) int64
}

// statsHandler serves the requests listed above on the stats pool, because store times may be read from disk.
type statsHandler struct {
	clock    store.Clock
	progress *groupview.View
	cfg      *config.Live[Config]
	topics   *topic.Table
	groups   *group.Table
	store    statsStore
	stats    *stats.Set
	windows  *dedup.Windows
}

// find returns the settings of a topic, or an error if it does not exist.
func (h *statsHandler) find(name string) (*topic.Config, error) {
	t := h.topics.Get(name)
	if t == nil {
		return nil, protocol.Errorf(protocol.TopicNotExist, "topic[%s] not exist", name)
	}
	return t, nil
}

func (h *statsHandler) queue(topic string, id int32) protocol.MessageQueue {
	return protocol.MessageQueue{BrokerName: h.cfg.Load().Identity.Name, QueueID: id, Topic: topic}
}

func (h *statsHandler) topic(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	t, err := h.find(req.Topic)
	if err != nil {
		return nil, err
	}
	body := protocol.TopicStats{OffsetTable: map[protocol.MessageQueue]protocol.TopicOffset{}, TopicPutTps: h.stats.PutRate(req.Topic)}
	if t.Dedup.On() {
		body.Dedup = h.windows.Status(req.Topic)
	}
	for q := range listed(x.Context(), t.Queues()) {
		first, end := h.store.QueueRange(req.Topic, q)
		o := protocol.TopicOffset{MinOffset: max(first, 0), MaxOffset: max(end, 0)}
		if end > 0 {
			o.LastUpdateTimestamp = max(h.store.TimeOf(req.Topic, q, end-1), 0)
		}
		body.OffsetTable[h.queue(req.Topic, q)] = o
	}
	return jsonAnswer(body), nil
}

func (h *statsHandler) consume(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumeStatsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	names := strings.SplitSeq(req.TopicList, ";")
	switch {
	case strings.Trim(req.TopicList, ";") != "":
	case req.Topic != "":
		names = slices.Values([]string{req.Topic})
	case req.MaxLight > 0:
		names = slices.Values(h.progress.SummedTopicsOf(req.ConsumerGroup, int(req.MaxLight)))
	default:
		names = slices.Values(h.progress.TopicsOf(req.ConsumerGroup, req.Unstarted))
	}
	topics, queues := map[string]*topic.Config{}, 0
	for name := range names {
		t := h.topics.Get(name)
		if t == nil || topics[name] != nil || !h.progress.Subscribes(req.ConsumerGroup, name) {
			continue
		}
		topics[name] = t
		if queues += int(t.ReadQueueNums); queues > maxQueuesShown {
			return nil, tooManyQueues("ask for fewer topics")
		}
	}
	if topics[protocol.AllLightQueues] != nil {
		h.progress.Light.Refresh()
	}
	body := protocol.ConsumeStats{OffsetTable: map[protocol.MessageQueue]protocol.OffsetWrapper{}}
	budget := estimateTime
	for _, t := range topics {
		h.addProgress(x.Context(), &body, req.ConsumerGroup, t, t.ReadQueueNums, &budget)
	}
	if req.Estimate {
		h.addEstimates(&body, req.ConsumerGroup)
	}
	return jsonAnswer(body), nil
}

// addEstimates sets how many unread messages of each queue the filters of a group select.
func (h *statsHandler) addEstimates(s *protocol.ConsumeStats, group string) {
	began := time.Now()
	for q, w := range s.OffsetTable {
		if f := h.progress.Backlog.Filter(group, q.Topic); f != nil && q.QueueID != protocol.AllLiteTopics && time.Since(began) < estimateTime {
			first, _ := h.store.QueueRange(q.Topic, q.QueueID)
			w.Matching = new(h.progress.Backlog.Count(f, q.Topic, q.QueueID, max(w.ConsumerOffset, first), w.BrokerOffset))
			s.OffsetTable[q] = w
		}
	}
}

// maxQueuesShown is the maximum number of queues in a response. More do not fit into a frame.
const maxQueuesShown = protocol.MaxProgressRows

func tooManyQueues(remedy string) error {
	return protocol.Errorf(protocol.InvalidParameter, "the answer would show more than %d queues and not fit into a frame: %s", maxQueuesShown, remedy)
}

// addProgress adds the progress of a group in the queues of a topic to s. For budget, see groupview.View.AtSide.
func (h *statsHandler) addProgress(
	ctx context.Context, s *protocol.ConsumeStats, group string, t *topic.Config, queues int32, budget *time.Duration,
) {
	name := t.TopicName
	s.ConsumeTps += h.stats.GetRate(group, name)
	if name == protocol.AllLightQueues {
		s.OffsetTable[h.queue(name, protocol.AllLiteTopics)] = h.progress.LightSum(group).Wire()
		return
	}
	if h.progress.IsLite(group, name) {
		s.OffsetTable[h.queue(name, protocol.AllLiteTopics)] = h.progress.LiteSum(group, name).Wire()
		return
	}
	for q := range listed(ctx, queues) {
		w := h.progress.AtSide(group, h.progress.Queue(group, name, q), budget).Wire()
		if w.ConsumerOffset > 0 {
			w.LastTimestamp = max(h.store.TimeOf(name, q, w.ConsumerOffset-1), 0)
		}
		s.OffsetTable[h.queue(name, q)] = w
	}
}

// broker returns the progress of all groups by topic. Its pull offsets are those of GET_CONSUME_STATS, unlike in RocketMQ,
// so that no sum is negative.
func (h *statsHandler) broker(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.BrokerConsumeStatsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	body := protocol.ConsumeStatsList{BrokerAddr: h.cfg.Load().Identity.addr(), ConsumeStatsList: []map[string][]protocol.ConsumeStats{}}
	ctx, queues := x.Context(), 0
	budget := estimateTime
	maxLight := h.progress.OverviewLimit(maxQueuesShown)
	for _, group := range h.progress.GroupNames(req.Committed) {
		if ctx.Err() != nil {
			return nil, errClientGone
		}
		list := []protocol.ConsumeStats{}
		for _, name := range h.topicsOf(group, req.Committed, maxLight) {
			t := h.topics.Get(name)
			if t == nil || req.IsOrder && !t.Order {
				continue
			}
			s := protocol.ConsumeStats{OffsetTable: map[protocol.MessageQueue]protocol.OffsetWrapper{}}
			shown := t.WriteQueueNums // as in RocketMQ
			if req.Committed {        // Goddard's tools: a drain must also see the queues that an unfinished shrink has left readable
				shown = max(shown, t.ReadQueueNums)
			}
			if queues += int(shown); queues > maxQueuesShown {
				return nil, tooManyQueues("ask for one group after another (GET_CONSUME_STATS)")
			}
			h.addProgress(ctx, &s, group, t, shown, &budget)
			if req.Committed {
				s.CommittedTps = new(h.stats.CommitRate(group, name))
			}
			for _, w := range s.OffsetTable {
				body.TotalDiff += w.Lag()
				body.TotalInflightDiff += w.InFlight()
			}
			list = append(list, s)
		}
		body.ConsumeStatsList = append(body.ConsumeStatsList, map[string][]protocol.ConsumeStats{group: list})
	}
	return jsonAnswer(body), nil
}

// topicsOf returns the topics of a group for GET_BROKER_CONSUME_STATS. Only Goddard's tools understand sums.
func (h *statsHandler) topicsOf(group string, forGoddard bool, maxLight int) []string {
	if forGoddard {
		return h.progress.OverviewTopicsOf(group, maxLight)
	}
	return h.progress.TopicsOf(group, false)
}

func (h *statsHandler) timeSpan(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupTopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	t, err := h.find(req.Topic)
	if err != nil {
		return nil, err
	}
	body := protocol.ConsumeTimeSpans{ConsumeTimeSpanSet: []protocol.QueueTimeSpan{}}
	if h.progress.IsLite(req.Group, req.Topic) || req.Topic == protocol.AllLightQueues {
		body.ConsumeTimeSpanSet = append(body.ConsumeTimeSpanSet, protocol.QueueTimeSpan{
			MessageQueue: h.queue(req.Topic, protocol.AllLiteTopics), DelayTime: age(h.clock.Now(), h.progress.OldestUnread(req.Group, req.Topic)),
		})
		return jsonAnswer(body), nil
	}
	for q := range listed(x.Context(), t.WriteQueueNums) {
		p := h.progress.Queue(req.Group, req.Topic, q)
		committed, end := p.Committed, p.End
		s := protocol.QueueTimeSpan{
			MessageQueue: h.queue(req.Topic, q), MinTimeStamp: h.store.EarliestTime(req.Topic, q),
			MaxTimeStamp: h.store.TimeOf(req.Topic, q, end-1),
		}
		s.ConsumeTimeStamp = s.MinTimeStamp
		if committed > 0 {
			s.ConsumeTimeStamp = h.store.TimeOf(req.Topic, q, committed-1)
		}
		if p.Next < end {
			if next := h.store.TimeOf(req.Topic, q, p.Next); next > 0 {
				s.DelayTime = h.clock.Now().UnixMilli() - next
			}
		}
		s.ConsumeTimeStampStr, s.MaxTimeStampStr, s.MinTimeStampStr = timeText(s.ConsumeTimeStamp), timeText(s.MaxTimeStamp), timeText(s.MinTimeStamp)
		body.ConsumeTimeSpanSet = append(body.ConsumeTimeSpanSet, s)
	}
	return jsonAnswer(body), nil
}

// timeText returns a time in ms in the format of RocketMQ tools and in the time zone of the broker:
// 2026-11-30#10:38:02:102.
func timeText(ms int64) string {
	text := []byte(time.UnixMilli(ms).Format("2006-01-02#15:04:05.000"))
	text[len(text)-4] = ':'
	return string(text)
}

func (h *statsHandler) view(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.BrokerStatsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	data, ok := h.stats.View(req.StatsName, req.StatsKey)
	if !ok {
		return nil, protocol.Errorf(protocol.SystemError, "The stats <%s> <%s> not exist", req.StatsName, req.StatsKey)
	}
	return jsonAnswer(data), nil
}
