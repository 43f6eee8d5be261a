// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Numbers for tools and dashboards: GET_TOPIC_STATS_INFO (202), GET_CONSUME_STATS (208), QUERY_CONSUME_TIME_SPAN (303),
// VIEW_BROKER_STATS_DATA (315), GET_BROKER_CONSUME_STATS (317).
//
// Not done: the commercial counters of 315, those of popped messages, and the moment values of how far pulls lag behind,
// which no request asks for.

package admin

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/view/brokermetrics"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// statsStore is the part of store.Store that StatsHandler uses.
type statsStore interface {
	QueueRange(topic string, queueID int32) (min, max int64)
	EarliestTime(topic string, queueID int32) int64
	TimeOf(topic string, queueID int32, offset int64) int64
}

// StatsHandler serves the requests listed above on the stats pool, because store times may be read from disk.
type StatsHandler struct {
	Clock    store.Clock
	Progress *groupview.View
	Config   *config.Live[brokerconfig.Config]
	Topics   *topic.Table
	Store    statsStore
	Stats    *stats.Set
	Windows  *dedup.Windows
}

// find returns the settings of a topic, or an error if it does not exist.
func (h *StatsHandler) find(name string) (*topic.Config, error) {
	t := h.Topics.Get(name)
	if t == nil {
		return nil, protocol.Errorf(protocol.TopicNotExist, "topic[%s] not exist", name)
	}
	return t, nil
}

func (h *StatsHandler) queue(topic string, id int32) protocol.MessageQueue {
	return protocol.MessageQueue{BrokerName: h.Config.Load().Identity.Name, QueueID: id, Topic: topic}
}

// Topic serves protocol.GetTopicStatsInfo.
func (h *StatsHandler) Topic(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	t, err := h.find(req.Topic)
	if err != nil {
		return nil, err
	}
	body := protocol.TopicStats{OffsetTable: map[protocol.MessageQueue]protocol.TopicOffset{}, TopicPutTps: h.Stats.PutRate(req.Topic)}
	if t.Dedup.On() {
		body.Dedup = h.Windows.Status(req.Topic)
	}
	for q := range handler.QueueIDs(x.Context(), t.Queues()) {
		body.OffsetTable[h.queue(req.Topic, q)] = h.offsets(req.Topic, q)
	}
	return handler.JSON(body), nil
}

// offsets returns the range of a queue, and the time of its last message.
func (h *StatsHandler) offsets(topic string, queueID int32) protocol.TopicOffset {
	first, end := h.Store.QueueRange(topic, queueID)
	o := protocol.TopicOffset{MinOffset: max(first, 0), MaxOffset: max(end, 0)}
	if end > 0 {
		o.LastUpdateTimestamp = max(h.Store.TimeOf(topic, queueID, end-1), 0)
	}
	return o
}

// Consume serves protocol.GetConsumeStats.
func (h *StatsHandler) Consume(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumeStatsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Stored {
		h = new(*h)
		h.Progress = h.Progress.Stored()
	}
	names := strings.SplitSeq(req.TopicList, ";")
	switch {
	case strings.Trim(req.TopicList, ";") != "":
	case req.Topic != "":
		names = slices.Values([]string{req.Topic})
	case req.MaxLight > 0:
		names = slices.Values(h.Progress.SummedTopicsOf(req.ConsumerGroup, int(req.MaxLight)))
	default:
		names = slices.Values(h.Progress.TopicsOf(req.ConsumerGroup, req.Unstarted))
	}
	topics, queues := map[string]*topic.Config{}, 0
	for name := range names {
		t := h.Topics.Get(name)
		if t == nil || topics[name] != nil || !h.Progress.Subscribes(req.ConsumerGroup, name) {
			continue
		}
		topics[name] = t
		if queues += int(t.ReadQueueNums); queues > maxQueuesShown {
			return nil, tooManyQueues("ask for fewer topics")
		}
	}
	if topics[protocol.AllLightQueues] != nil {
		h.Progress.Light.Refresh()
	}
	body := protocol.ConsumeStats{OffsetTable: map[protocol.MessageQueue]protocol.OffsetWrapper{}}
	budget := brokermetrics.EstimateTime
	for _, t := range topics {
		h.addProgress(x.Context(), &body, req.ConsumerGroup, t, t.ReadQueueNums, &budget, false)
	}
	if req.Estimate {
		h.addEstimates(&body, req.ConsumerGroup)
	}
	return handler.JSON(body), nil
}

// addEstimates sets how many unread messages of each queue the filters of a group select.
func (h *StatsHandler) addEstimates(s *protocol.ConsumeStats, group string) {
	began := time.Now()
	for q, w := range s.OffsetTable {
		if f := h.Progress.Backlog.Filter(group, q.Topic); f != nil && q.QueueID != protocol.AllLiteTopics && time.Since(began) < brokermetrics.EstimateTime {
			first, _ := h.Store.QueueRange(q.Topic, q.QueueID)
			w.Matching = new(h.Progress.Backlog.Count(f, q.Topic, q.QueueID, max(w.ConsumerOffset, first), w.BrokerOffset))
			s.OffsetTable[q] = w
		}
	}
}

// maxQueuesShown is the maximum number of queues in a response. More do not fit into a frame.
const maxQueuesShown = protocol.MaxProgressRows

func tooManyQueues(remedy string) error {
	return protocol.Errorf(protocol.InvalidParameter, "the answer would show more than %d queues and not fit into a frame: %s", maxQueuesShown, remedy)
}

// addProgress adds the progress of a group in the queues of a topic to s. For budget, see groupview.View.OwnProgress.
// With waiting, it reads the store times of the first unread messages instead of the last consumed ones.
func (h *StatsHandler) addProgress(
	ctx context.Context, s *protocol.ConsumeStats, group string, t *topic.Config, queues int32, budget *time.Duration, waiting bool,
) {
	name := t.TopicName
	s.ConsumeTps += h.Stats.GetRate(group, name)
	if name == protocol.AllLightQueues {
		s.OffsetTable[h.queue(name, protocol.AllLiteTopics)] = h.Progress.LightSum(group).Wire()
		return
	}
	if h.Progress.IsLite(group, name) {
		s.OffsetTable[h.queue(name, protocol.AllLiteTopics)] = h.Progress.LiteSum(group, name).Wire()
		return
	}
	if waiting {
		s.WaitingMs = new(int64)
	}
	for q := range handler.QueueIDs(ctx, queues) {
		p := h.Progress.Queue(group, name, q)
		w := h.Progress.OwnProgress(group, p, budget).Wire()
		if waiting {
			*s.WaitingMs = max(*s.WaitingMs, h.delay(p))
		} else if w.ConsumerOffset > 0 {
			w.LastTimestamp = max(h.Store.TimeOf(name, q, w.ConsumerOffset-1), 0)
		}
		s.OffsetTable[h.queue(name, q)] = w
	}
}

// Broker returns the progress of all groups by topic. Its pull offsets are those of GET_CONSUME_STATS, unlike in RocketMQ,
// so that no sum is negative.
func (h *StatsHandler) Broker(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.BrokerConsumeStatsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	body := protocol.ConsumeStatsList{BrokerAddr: h.Config.Load().Identity.Addr(), ConsumeStatsList: []map[string][]protocol.ConsumeStats{}}
	ctx, queues := x.Context(), 0
	budget := brokermetrics.EstimateTime
	maxLight := h.Progress.OverviewLimit(maxQueuesShown)
	for _, group := range h.Progress.GroupNames(req.Committed) {
		if ctx.Err() != nil {
			return nil, handler.ErrClientGone
		}
		list := []protocol.ConsumeStats{}
		for _, name := range h.topicsOf(group, req.Committed, maxLight) {
			t := h.Topics.Get(name)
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
			h.addProgress(ctx, &s, group, t, shown, &budget, req.Waiting)
			if req.Committed {
				s.CommittedTps = new(h.Stats.CommitRate(group, name))
			}
			for _, w := range s.OffsetTable {
				body.TotalDiff += w.Lag()
				body.TotalInflightDiff += w.InFlight()
			}
			list = append(list, s)
		}
		body.ConsumeStatsList = append(body.ConsumeStatsList, map[string][]protocol.ConsumeStats{group: list})
	}
	if req.Changes {
		if err := body.OmitKnown(x.Request.Body); err != nil {
			return nil, err
		}
	}
	return handler.JSON(body), nil
}

// topicsOf returns the topics of a group for GET_BROKER_CONSUME_STATS. Only Goddard's tools understand sums.
func (h *StatsHandler) topicsOf(group string, forGoddard bool, maxLight int) []string {
	if forGoddard {
		return h.Progress.OverviewTopicsOf(group, maxLight)
	}
	return h.Progress.TopicsOf(group, false)
}

// TimeSpan serves protocol.QueryConsumeTimeSpan.
func (h *StatsHandler) TimeSpan(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupTopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	t, err := h.find(req.Topic)
	if err != nil {
		return nil, err
	}
	body := protocol.ConsumeTimeSpans{ConsumeTimeSpanSet: []protocol.QueueTimeSpan{}}
	if h.Progress.IsLite(req.Group, req.Topic) || req.Topic == protocol.AllLightQueues {
		body.ConsumeTimeSpanSet = append(body.ConsumeTimeSpanSet, protocol.QueueTimeSpan{
			MessageQueue: h.queue(req.Topic, protocol.AllLiteTopics), DelayTime: brokermetrics.Age(h.Clock.Now(), h.Progress.OldestUnread(req.Group, req.Topic)),
		})
		return handler.JSON(body), nil
	}
	for q := range handler.QueueIDs(x.Context(), t.WriteQueueNums) {
		p := h.Progress.Queue(req.Group, req.Topic, q)
		committed, end := p.Committed, p.End
		s := protocol.QueueTimeSpan{
			MessageQueue: h.queue(req.Topic, q), MinTimeStamp: h.Store.EarliestTime(req.Topic, q),
			MaxTimeStamp: h.Store.TimeOf(req.Topic, q, end-1),
		}
		s.ConsumeTimeStamp = s.MinTimeStamp
		if committed > 0 {
			s.ConsumeTimeStamp = h.Store.TimeOf(req.Topic, q, committed-1)
		}
		s.DelayTime = h.delay(p)
		s.ConsumeTimeStampStr, s.MaxTimeStampStr, s.MinTimeStampStr = timeText(s.ConsumeTimeStamp), timeText(s.MaxTimeStamp), timeText(s.MinTimeStamp)
		body.ConsumeTimeSpanSet = append(body.ConsumeTimeSpanSet, s)
	}
	return handler.JSON(body), nil
}

// delay returns the age of the first unread message of a queue in milliseconds, or 0 if there is none.
func (h *StatsHandler) delay(q groupview.Queue) int64 {
	if q.Next < q.End {
		if stored := h.Store.TimeOf(q.Topic, q.ID, q.Next); stored > 0 {
			return h.Clock.Now().UnixMilli() - stored
		}
	}
	return 0
}

// timeText returns a time in ms in the format of RocketMQ tools and in the time zone of the broker:
// 2026-11-30#10:38:02:102.
func timeText(ms int64) string {
	text := []byte(time.UnixMilli(ms).Format("2006-01-02#15:04:05.000"))
	text[len(text)-4] = ':'
	return string(text)
}

// View serves protocol.ViewBrokerStatsData.
func (h *StatsHandler) View(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.BrokerStatsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	data, ok := h.Stats.View(req.StatsName, req.StatsKey)
	if !ok {
		return nil, protocol.Errorf(protocol.SystemError, "The stats <%s> <%s> not exist", req.StatsName, req.StatsKey)
	}
	return handler.JSON(data), nil
}
