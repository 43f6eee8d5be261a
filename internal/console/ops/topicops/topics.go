// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type topicsQuery struct {
	Text string `json:"q" doc:"return only topics whose name contains all words of this text, ignoring case"`
	Kind string `json:"kind" enum:"normal|retry|dead-letter|system" doc:"kind of topics to return; default: normal"`
	Sort string `json:"sort" enum:"name|rate|groups|stored|size|tiered|last|queues" doc:"column by which the list is sorted; default: name"`
	api.Ordering
	api.Paging
}

type TopicList struct {
	api.PageInfo
	Query  topicsQuery `json:"-"`
	Topics []TopicRow  `json:"topics" doc:"topics on this page"`
}

type TopicRow struct {
	Name     string    `json:"name" doc:"name of the topic"`
	Kind     string    `json:"kind" doc:"kind of the topic: normal, retry, dead-letter or system"`
	Rate     float64   `json:"messagesPerSecond" doc:"new messages per second; 0 while rateKnown is false"`
	Rated    bool      `json:"rateKnown" doc:"false until the console has measured messagesPerSecond"`
	Groups   int       `json:"groups" doc:"number of consumer groups that have offsets in the topic"`
	Queues   int       `json:"queues,omitempty" doc:"number of queues at all brokers together; absent if unknown, and in the overview"`
	Messages int64     `json:"messages,omitempty" doc:"number of stored messages; absent if 0 or unknown, and in the overview"`
	Last     time.Time `json:"lastMessage,omitzero" doc:"time at which the newest message was stored; absent if there is no message or the time is unknown"`
	Unknown  bool      `json:"unknown,omitempty" doc:"true if no broker of the topic responds"`

	Size *protocol.TopicSize `json:"size,omitempty" doc:"storage that the topic uses, counting one replica; absent unless all brokers of the topic report it"`
}

func ListTopics(ctx context.Context, c *api.Call, in *topicsQuery) (*TopicList, error) {
	in.Kind, in.Sort = cmp.Or(in.Kind, naming.KindNormal), cmp.Or(in.Sort, "name")
	s := c.Snap
	var names []string
	for _, topic := range s.Topics {
		if s.KindOf(topic) == in.Kind && naming.Contains(topic, in.Text) {
			names = append(names, topic)
		}
	}
	rows := make([]TopicRow, len(names))
	for i, name := range names {
		rows[i] = TopicRow{Name: name, Kind: in.Kind, Groups: s.TopicGroups[name]}
		rows[i].Rate, rows[i].Rated = s.TopicRate[name]
	}
	// The brokers are asked for the contents of all topics only if the order depends on them.
	byContents := !slices.Contains([]string{"name", "rate", "groups"}, in.Sort)
	if byContents {
		addContents(ctx, c, rows)
	}
	api.Sort(c, rows, in.Sort, in.Ordering,
		api.LowestFirst("name", func(t TopicRow) string { return t.Name }),
		api.HighestFirst("rate", func(t TopicRow) float64 { return t.Rate }),
		api.HighestFirst("groups", func(t TopicRow) int { return t.Groups }),
		api.HighestFirst("stored", func(t TopicRow) int64 { return t.Messages }),
		api.HighestFirst("size", func(t TopicRow) int64 { return t.knownSize().LocalBytes }),
		api.HighestFirst("tiered", func(t TopicRow) int64 { return t.knownSize().TieredBytes }),
		api.HighestFirst("last", func(t TopicRow) int64 { return t.Last.UnixMilli() }),
		api.HighestFirst("queues", func(t TopicRow) int { return t.Queues }),
	)
	list := &TopicList{Query: *in}
	list.Topics, list.PageInfo = api.PageOf(rows, in.Page)
	if !byContents {
		addContents(ctx, c, list.Topics)
	}
	return list, nil
}

// addContents adds what the brokers store of each topic.
func addContents(ctx context.Context, c *api.Call, rows []TopicRow) {
	names := make([]string, len(rows))
	for i := range rows {
		names[i] = rows[i].Name
	}
	for i, stored := range topicadmin.Summaries(ctx, c.Admin, c.Target, names) {
		row := &rows[i]
		row.Queues = stored.Queues
		row.Messages = stored.Messages
		row.Last = stored.Last
		row.Unknown = stored.Unknown
		row.Size = stored.Size
	}
}

// knownSize returns the size of the topic, or zeros if it is unknown.
func (t TopicRow) knownSize() protocol.TopicSize {
	if t.Size == nil {
		return protocol.TopicSize{}
	}
	return *t.Size
}

type topicQuery struct {
	api.TopicName
	api.ChartQuery
	Sort string `json:"sort" enum:"consumers.name|consumers.lag|queues.broker|queues.queue|queues.messages|queues.first|queues.end|queues.last" doc:"list and column by which it is sorted; default: all lists by name"`
	Page int    `json:"page" doc:"number of the page of queueList to return, starting at 1; a page has 50 entries; default: all queues"`
	api.Ordering
}

// sort sorts the lists of a topic's page.
func (in *topicQuery) sort(c *api.Call, p *TopicPage) {
	api.Sort(c, p.Consumers, in.Sort, in.Ordering,
		api.LowestFirst("consumers.name", func(g topicGroup) string { return g.Name }),
		api.HighestFirst("consumers.lag", func(g topicGroup) int64 { return g.Lag }),
	)
	api.Sort(c, p.QueueRows, in.Sort, in.Ordering,
		api.LowestFirst("queues.broker", func(q queueRow) string { return q.Broker }),
		api.LowestFirst("queues.queue", func(q queueRow) int32 { return q.Queue }),
		api.HighestFirst("queues.messages", queueRow.Count),
		api.HighestFirst("queues.first", func(q queueRow) int64 { return q.First }),
		api.HighestFirst("queues.end", func(q queueRow) int64 { return q.End }),
		api.HighestFirst("queues.last", func(q queueRow) int64 { return q.Last.UnixMilli() }),
	)
}

type TopicPage struct {
	TopicRow
	Range      string            `json:"range" doc:"length of the period that the charts cover"`
	Charts     []display.Chart   `json:"charts" doc:"chart of the topic's new messages per second"`
	QueueRows  []queueRow        `json:"queueList" doc:"queues of the topic at all brokers"`
	Consumers  []topicGroup      `json:"consumerGroups" doc:"consumer groups of the topic, without system groups"`
	Settings   []topicSettings   `json:"settings" doc:"settings of the topic at each broker"`
	Day        int64             `json:"messagesIn24Hours" doc:"number of messages that arrived in the last 24 hours and are still stored"`
	Attributes map[string]string `json:"attributes,omitempty" doc:"attributes of the topic, such as message.type, by name; absent if there are none"`
	Dedup      []DedupRow        `json:"deduplication,omitempty" doc:"deduplication window at each broker; absent if the topic has no window"`
	Holds      []holdRow         `json:"holds,omitempty" doc:"groups whose unread messages of the topic retention keeps; absent if there are none"`
	Growth     *growthRow        `json:"growth,omitempty" doc:"latest growth of an ordered topic; absent if its queues were never multiplied"`
	RefusedAt  []string          `json:"refusedAt,omitempty" doc:"brokers that refuse sends to the topic, because the messages that it must keep fill the disk"`

	Page  int `json:"-"` // of QueueRows
	Pages int `json:"-"`
}

type growthRow struct {
	From int32 `json:"from" doc:"number of queues before the growth"`
	To   int32 `json:"to" doc:"number of queues after the growth"`
	Done bool  `json:"done" doc:"false while the old queues still take all messages"`
}

type queueRow struct {
	Broker string    `json:"broker" doc:"name of the broker"`
	Queue  int32     `json:"queue" doc:"id of the queue at its broker"`
	First  int64     `json:"firstOffset" doc:"offset at which the stored messages of the queue begin"`
	End    int64     `json:"endOffset" doc:"offset that the next message in the queue will get"`
	Last   time.Time `json:"lastMessage,omitzero" doc:"time at which the newest message was stored; absent if there is no message or the time is unknown"`
}

// Count returns the number of messages in the queue.
func (q queueRow) Count() int64 { return max(q.End-q.First, 0) }

type topicGroup struct {
	Name string `json:"name" doc:"name of the consumer group"`
	Lag  int64  `json:"unreadMessages" doc:"lag: number of messages of this topic that the group has not consumed yet"`

	Deleted bool `json:"deleted,omitempty" doc:"true if the group was deleted, and only its offsets are left"`
}

type topicSettings struct {
	Broker string `json:"broker" doc:"name of the broker"`
	Read   int32  `json:"readQueues" doc:"number of queues at this broker that consumers read from"`
	Write  int32  `json:"writeQueues" doc:"number of queues at this broker that producers write to"`
	Perm   int32  `json:"permission" doc:"access to the topic: 2 is write only, 4 is read only, and 6 is read and write"`
	Order  bool   `json:"ordered" doc:"true if the topic is marked as ordered, as by goddard topic create --order"`

	Retention   topicadmin.Retention `json:"retention" doc:"how long this broker keeps the messages of the topic"`
	UnreadHours int64                `json:"unreadHours,omitempty" doc:"age in hours up to which unread messages stay while the disk has space; 876000 if they have no deadline; absent if they expire like the others"`
}

// Access returns the access to the topic, "" if it differs between brokers.
func (p *TopicPage) Access() string {
	access := ""
	for i, s := range p.Settings {
		if i > 0 && Accesses[s.Perm&6] != access {
			return ""
		}
		access = Accesses[s.Perm&6]
	}
	return access
}

// Most returns the largest number of queues at a broker.
func (p *TopicPage) Most() int32 {
	most := int32(0)
	for _, s := range p.Settings {
		most = max(most, s.Write)
	}
	return most
}

// Even reports whether all brokers have the same number of queues.
func (p *TopicPage) Even() bool {
	return !slices.ContainsFunc(p.Settings, func(s topicSettings) bool { return s.Write != p.Settings[0].Write })
}

// Accesses are the names of permissions.
var Accesses = map[int32]string{6: "read and write", 4: "read only", 2: "write only", 0: "no access"}

// Access returns the access to the topic at the broker.
func (s topicSettings) Access() string { return Accesses[s.Perm&6] }

func ShowTopic(ctx context.Context, c *api.Call, in *topicQuery) (*TopicPage, error) {
	queues, err := topicadmin.TopicStats(ctx, c.Admin, c.Target, in.Topic)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	part, err := in.Span()
	if err != nil {
		return nil, err
	}
	p := &TopicPage{Range: part.Name, QueueRows: []queueRow{}, Consumers: []topicGroup{}, Settings: []topicSettings{}}
	p.Name, p.Kind, p.Queues = in.Topic, c.Snap.KindOf(in.Topic), len(queues)
	p.Rate, p.Rated = c.Snap.TopicRate[in.Topic]
	for _, q := range slices.SortedFunc(maps.Keys(queues), protocol.MessageQueue.Compare) {
		o := queues[q]
		row := queueRow{Broker: q.BrokerName, Queue: q.QueueID, First: o.MinOffset, End: o.MaxOffset}
		if o.LastUpdateTimestamp > 0 {
			row.Last = time.UnixMilli(o.LastUpdateTimestamp)
		}
		p.Messages += row.Count()
		if row.Last.After(p.Last) {
			p.Last = row.Last
		}
		p.QueueRows = append(p.QueueRows, row)
	}
	groups, err := topicadmin.VisibleTopicGroups(ctx, c.Admin, c.Target, in.Topic)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	groups = slices.DeleteFunc(groups, func(group string) bool { return naming.IsSystemGroup(group) || !c.MaySee(group) })
	p.Size, _ = topicadmin.Size(ctx, c.Admin, c.Target, in.Topic) // Java brokers do not know the request
	p.Consumers = make([]topicGroup, len(groups))
	parallel.For(api.MaxParallel, len(groups), func(i int) {
		p.Consumers[i].Name = groups[i]
		if p.Size != nil && !protocol.IsLMQ(groups[i]) { // Java brokers would send all their groups each time.
			_, err := groupadmin.Group(ctx, c.Admin, c.Target, groups[i])
			p.Consumers[i].Deleted = errors.Is(err, groupadmin.ErrNoGroup)
		}
		stats, _ := groupadmin.ConsumeStats(ctx, c.Admin, c.Target, groups[i], in.Topic)
		if stats != nil {
			for _, o := range stats.OffsetTable {
				p.Consumers[i].Lag += o.Lag()
			}
		}
	})
	p.Groups = len(groups)
	p.Messages = withoutGaps(p.Messages, p.Size)
	configs, retentions, err := topicadmin.ConfigsWithRetention(ctx, c.Admin, c.Target, in.Topic)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	holds, _ := topicadmin.Holds(ctx, c.Admin, c.Target, in.Topic) // A broker that fails has its warning already.
	for _, broker := range slices.Sorted(maps.Keys(configs)) {
		t := configs[broker]
		p.Settings = append(p.Settings, topicSettings{broker, t.ReadQueueNums, t.WriteQueueNums, t.Perm, t.Order, retentions[broker], holds[broker].UnreadHours})
		for _, h := range holds[broker].Holds {
			if c.MaySee(h.Group) {
				p.Holds = append(p.Holds, holdRow{Broker: broker, LogHold: h})
			}
		}
		if holds[broker].Refused {
			p.RefusedAt = append(p.RefusedAt, broker)
		}
		if g := protocol.GrowthOf(t.Attributes); g != nil {
			p.Growth = &growthRow{From: g.Last().From, To: t.WriteQueueNums, Done: !g.Unfinished()}
			delete(t.Attributes, protocol.AttrGrowth)
		}
		p.Attributes = t.Attributes
	}
	if p.Dedup, err = dedupRows(ctx, c, in.Topic, configs); err != nil {
		return nil, err
	}
	if p.Day, err = storedSince(ctx, c, queues, time.Now().Add(-24*time.Hour)); err != nil {
		c.Warnings = append(c.Warnings, err.Error())
	}
	in.sort(c, p)
	if c.ForPage || in.Page > 0 {
		var paging api.PageInfo
		p.QueueRows, paging = api.PageOf(p.QueueRows, in.Page)
		p.Page, p.Pages = paging.Page, paging.Pages
	}
	p.Charts = []display.Chart{c.NewChart("New messages", display.PerSecond, part, "", watch.SeriesTopic+in.Topic)}
	return p, nil
}

// withoutGaps returns the number of messages of a topic whose queues span so many offsets. size may be nil.
func withoutGaps(offsets int64, size *protocol.TopicSize) int64 {
	if size == nil {
		return offsets
	}
	return max(offsets-size.RemovedMessages, 0)
}

// Compacted reports whether the topic is compacted.
func (p *TopicPage) Compacted() bool { return protocol.IsCompacted(p.Attributes) }

// storedSince returns the number of messages in queues that were stored since a time.
func storedSince(ctx context.Context, c *api.Call, queues map[protocol.MessageQueue]protocol.TopicOffset, since time.Time) (int64, error) {
	masters, err := c.Admin.Readable(ctx, c.Target)
	if err != nil {
		return 0, err
	}
	var spans []topicadmin.QueueSpan
	for q, o := range queues {
		i := slices.IndexFunc(masters, func(b admin.Broker) bool { return b.Name == q.BrokerName })
		if i >= 0 && o.LastUpdateTimestamp >= since.UnixMilli() {
			spans = append(spans, topicadmin.QueueSpan{Broker: masters[i], Topic: q.Topic, QueueID: q.QueueID, First: o.MinOffset, End: o.MaxOffset})
		}
	}
	var n atomic.Int64
	errs := make([]error, len(spans))
	parallel.For(api.MaxParallel, len(spans), func(i int) {
		var part []topicadmin.QueueSpan
		if part, errs[i] = messageadmin.Since(ctx, c.Admin, slices.Clone(spans[i:i+1]), since); errs[i] == nil {
			n.Add(part[0].Count())
		}
	})
	return n.Load(), errors.Join(errs...)
}

type topicInput struct {
	Name   string `json:"name" need:"true" doc:"name of the new topic; it can contain letters, digits and the characters _ - % |"`
	Queues int32  `json:"queues" doc:"number of queues at each broker; default: 8, and for the type FIFO 8 for each broker group that another topic would get"`
	Broker string `json:"broker" doc:"name of the only broker that gets the topic; default: see brokerGroups"`
	Groups int32  `json:"brokerGroups" doc:"number of broker groups that get the topic, which are the least used ones in different racks; default: 3, and 1 for the type FIFO or with a deduplication window"`
	Type   string `json:"type" enum:"NORMAL|FIFO|DELAY|TRANSACTION" doc:"type of messages that the topic accepts from RocketMQ 5 clients; default: any type"`
	Dedup  int32  `json:"dedupSeconds" doc:"length of the deduplication window, in seconds, at most 604800; a topic with a window is created at only one broker; default: no deduplication"`
	By     string `json:"dedupBy" enum:"id|key" doc:"whether duplicates are recognized by message id or by key; ignored without dedupSeconds; default: id"`

	Retention string `json:"retention" doc:"how long messages are kept, in whole hours, such as 36h or 7d; default: the brokers' fileReservedTime"`
	Compacted bool   `json:"compacted" doc:"true keeps the last message of each key beyond the retention time; this cannot be changed later; default: false"`
}

const defaultQueues = 8

func CreateTopic(ctx context.Context, c *api.Call, in *topicInput) (*api.DoneWarned, error) {
	target := c.Target
	target.Broker = in.Broker
	target.TopicGroups = int(in.Groups)
	cfg := protocol.NewTopicConfig(in.Name)
	cfg.ReadQueueNums = cmp.Or(in.Queues, defaultQueues)
	cfg.WriteQueueNums = cfg.ReadQueueNums
	cfg.Attributes = map[string]string{}
	if in.Type != "" {
		cfg.Attributes["+message.type"] = in.Type
	}
	if in.Compacted {
		cfg.Attributes["+"+protocol.AttrCleanupPolicy] = protocol.CleanupCompaction
	}
	if _, err := setRetention(cfg.Attributes, nil, in.Retention); err != nil {
		return nil, err
	}
	if in.Dedup != 0 {
		window, err := dedupChange{&in.Dedup, in.By}.of(nil)
		if err != nil {
			return nil, err
		}
		maps.Copy(cfg.Attributes, dedupAttributes(window))
	}
	if in.Queues == 0 {
		if err := topicadmin.ScaleDefaultQueues(ctx, c.Admin, target, cfg); err != nil {
			return nil, err
		}
	}
	warnings := safety.TopicCreation(ctx, c.Admin, target, cfg)
	made, err := topicadmin.CreateTopic(ctx, c.Admin, target, cfg)
	if _, exists := errors.AsType[*topicadmin.ExistsError](err); exists {
		return nil, apierror.Invalid("topic %s exists already", in.Name)
	}
	if err != nil {
		return nil, err
	}
	message := c.Say("Topic %s was created.", in.Name)
	if len(made.Existed) > 0 {
		message = c.Say("Topic %s existed already, with these settings and without messages. It now has %d broker groups instead of %d.",
			in.Name, made.Groups(), len(made.Existed))
	}
	if made.Groups() < target.TopicGroups {
		message += " " + c.Say("Of the %d broker groups that you asked for, the cluster has only %d available.", in.Groups, made.Groups())
	}
	return &api.DoneWarned{
		Message:  message,
		Location: "/topics/" + url.PathEscape(in.Name),
		Warned:   c.Warn(warnings),
	}, nil
}
