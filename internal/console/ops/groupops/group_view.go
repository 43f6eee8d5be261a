// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type groupQuery struct {
	api.GroupName
	api.ChartQuery
	groupOrder
}

// GroupPage shows why a group is behind: where messages wait, who should consume them, and what that member does.
type GroupPage struct {
	GroupRow
	Range         string          `json:"range" doc:"length of the period that the charts cover"`
	Charts        []display.Chart `json:"charts" doc:"charts of the group's lag, its consumption rate, and the age of its oldest unread message"`
	Model         string          `json:"messageModel,omitempty" enum:"CLUSTERING|BROADCASTING" doc:"whether the members share the messages (CLUSTERING) or each member gets all messages (BROADCASTING); absent if no member is connected"`
	Reasons       []api.Problem   `json:"reasons" doc:"possible reasons why the group is behind, the most likely first"`
	Blocked       []blockedQueue  `json:"blockedQueues" doc:"queues in which the group does not get past a message; at most 20"`
	Stacks        []handlerStacks `json:"handlerStacks,omitempty" doc:"where the handlers of stuck members are; absent if no such member reports its threads"`
	Matching      *int64          `json:"matchingMessages,omitempty" doc:"estimated number of unread messages that match the group's filters; absent if the brokers know of no filter"`
	Queues        []groupQueue    `json:"queues" doc:"progress of the group in each queue, the largest lag first"`
	Consumers     []memberRow     `json:"consumers" doc:"connected members of the group"`
	Differ        bool            `json:"subscriptionsDiffer" doc:"true if the members have different subscriptions, which can lose messages"`
	Retries       int32           `json:"retries" doc:"maximum number of times that a failed message is delivered again before it becomes a dead letter; classic push consumers use their own maxReconsumeTimes instead"`
	Enabled       bool            `json:"enabled" doc:"false if consumption is disabled in the settings of the group"`
	OrderBy       string          `json:"orderBy,omitempty" enum:"queue|key" doc:"whether an unacknowledged message holds back its whole queue or only messages with the same key; present only for ordered groups"`
	Prefetch      int             `json:"prefetch,omitempty" doc:"most unacknowledged messages that a member which pops may hold; absent without the attribute member.prefetch"`
	Resets        []*watch.Reset  `json:"resets" doc:"the last offset reset in each topic, the newest first; only resets made through this console since it started"`
	Throttled     int64           `json:"throttledAt,omitempty" doc:"quota of the group, in messages per second; present only while the quota slows the group down"`
	BehindParents int64           `json:"waitingForParents,omitempty" doc:"messages in the new queues of ordered topics that wait until the group has finished the earlier queues"`
	Lanes         []LaneRow       `json:"lanes,omitempty" doc:"state at each broker of the lanes of the group, or of the group itself if it is a lane; absent without lanes"`
	Sides         []SideRow       `json:"sides,omitempty" doc:"the base group and then each of its lanes, summed over all brokers; absent without lanes"`

	Replays []resend.JobState `json:"replays" doc:"running and finished replays of the group, the newest first"`

	Paused []string `json:"pausedMembers" doc:"client ids and hosts that are paused, also if no such member is connected"`
	ToAll  bool     `json:"deliversToAll" doc:"true if the group has the attribute deliver.to=all, so that each member gets every message"`

	checked bool // the brokers check the group, which Java brokers do not
}

// MatchingCount returns the value of Matching, which must be set.
func (p *GroupPage) MatchingCount() int64 { return *p.Matching }

type groupQueue struct {
	Topic    string    `json:"topic" doc:"name of the topic"`
	Broker   string    `json:"broker" doc:"name of the broker"`
	Queue    int32     `json:"queue" doc:"id of the queue at its broker; -1 for the row that adds up all lite topics or light message queues"`
	Member   string    `json:"member,omitempty" doc:"client id of the member that the queue is assigned to; absent if no member reports the queue"`
	Offset   int64     `json:"offset" doc:"offset of the next message that the group will consume; -1 if the group has consumed nothing"`
	End      int64     `json:"endOffset" doc:"offset that the next message in the queue will get"`
	Lag      int64     `json:"unreadMessages" doc:"lag: number of messages that the group has not consumed yet"`
	InFlight *int64    `json:"inFlightMessages,omitempty" doc:"number of messages that members have received but not yet acknowledged; present only for POP consumption"`
	Behind   float64   `json:"behindSeconds" doc:"age of the oldest unread message, in seconds; 0 if there is none or the age is unknown"`
	Consumed time.Time `json:"lastConsumed,omitzero" doc:"time at which the member last consumed a message of the queue; absent if unknown"`
	Stored   time.Time `json:"lastConsumedStored,omitzero" doc:"time at which the last consumed message was stored; absent if unknown"`
	Reset    time.Time `json:"reset,omitzero" doc:"time at which the offset was reset; present only if nothing has been consumed since the reset"`
	Older    bool      `json:"beforeReset,omitempty" doc:"true if the member is still processing messages that it received before the reset"`
}

// InFlightCount returns the value of InFlight, which must be set.
func (q groupQueue) InFlightCount() int64 { return *q.InFlight }

// SumsLight reports whether the row adds up light message queues.
func (q groupQueue) SumsLight() bool { return q.Topic == protocol.AllLightQueues }

type memberRow struct {
	Client        string    `json:"client" doc:"client id of the member"`
	Address       string    `json:"address" doc:"network address of the member"`
	Language      string    `json:"language" doc:"programming language that the client reports; Kafka for a client of Kafka, which reports no waiting messages, rates or times"`
	Version       string    `json:"version" doc:"RocketMQ version that the client reports; empty for a client of Kafka"`
	Error         string    `json:"error,omitempty" doc:"why the member did not report its state; absent if the member reported it"`
	Queues        int       `json:"queues" doc:"number of queues that are assigned to the member, not counting retry queues"`
	Waiting       int64     `json:"waitingMessages" doc:"number of messages that the member has received but not consumed yet"`
	OK            float64   `json:"consumedPerSecond" doc:"messages per second that the member consumes successfully"`
	Failed        float64   `json:"failedPerSecond" doc:"messages per second that the member fails to consume"`
	Took          float64   `json:"consumeMs" doc:"average time to consume a message, in milliseconds; with several topics, the highest average"`
	Started       time.Time `json:"started,omitzero" doc:"time at which the member started; absent if the member does not report it"`
	Subscriptions []string  `json:"subscriptions" doc:"subscriptions of the member, each in the form TOPIC: FILTER"`
	Odd           bool      `json:"differs" doc:"true if the member's subscriptions differ from those of most members; set only in the member list of a group"`
	PausedBy      string    `json:"pausedBy,omitempty" doc:"client id or host with which the member was paused; set only in the member list of a group"`

	ordered bool // is true if the member consumes in order
	silent  bool // is true if the member has not responded in time
}

// OfKafka reports whether the member is a client of Kafka, about which little is known.
func (m memberRow) OfKafka() bool { return m.Language == groupadmin.LanguageKafka }

// askMembers limits the time to wait for reports of members. One that hangs must not delay the page for long.
const askMembers = 2 * time.Second

func ShowGroup(ctx context.Context, c *api.Call, in *groupQuery) (*GroupPage, error) {
	configs, err := groupadmin.Group(ctx, c.Admin, c.Target, in.Group)
	if len(configs) == 0 { // also if only some brokers responded: the others may have it
		return nil, err
	}
	_ = c.Partial(err)
	part, err := in.Span()
	if err != nil {
		return nil, err
	}
	p := &GroupPage{Range: part.Name, Reasons: []api.Problem{}, Blocked: []blockedQueue{}, Resets: []*watch.Reset{}, Queues: []groupQueue{}, Consumers: []memberRow{}}
	p.GroupRow = GroupRow{Name: in.Group, Dead: c.Snap.DeadLetters[in.Group], Open: c.OpenLetters(in.Group), Topics: []string{}}
	p.Replays = c.Jobs.ReplaysSinceCreation(in.Group)
	if g := c.Snap.Groups[in.Group]; g != nil {
		p.GroupRow = GroupRowOf(c, in.Group)
	}
	for _, cfg := range configs {
		p.Retries, p.Enabled = cfg.RetryMaxTimes, cfg.ConsumeEnable
		p.Prefetch = max(p.Prefetch, cfg.Prefetch())
		if cfg.ConsumeMessageOrderly {
			p.OrderBy = cmp.Or(cfg.Attributes[protocol.AttrOrderBy], protocol.OrderByQueue)
		}
	}
	members, err := groupadmin.ReadMembers(ctx, c.Admin, c.Target, in.Group)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	asked, cancel := context.WithTimeout(ctx, askMembers)
	consumers := groupadmin.Consumers(asked, c.Admin, members, in.Group, false)
	cancel()
	p.Members, p.Model = len(members.Clients), string(members.Model)
	if p.Members == 0 {
		p.Model = ""
	}
	for _, r := range c.Watcher.Resets.Of(c.Snap.Cluster, in.Group) {
		if len(r.Offsets) > 0 {
			p.Resets = append(p.Resets, r)
		}
	}
	if err := p.setQueues(ctx, c, consumers); err != nil {
		return nil, err
	}
	p.setMembers(consumers)
	p.setPauses(configs)
	checks, _ := groupadmin.CheckGroups(ctx, c.Admin, c.Target, p.Name) // Java brokers do not know the request
	p.LaneOf = configs.LaneOf()
	p.setLanes(checks)
	p.checked = len(checks) > 0
	if p.Lag == 0 && c.Snap.FoundFault(p.Name) == nil {
		checks = nil
	}
	for _, check := range checks {
		p.Throttled = max(p.Throttled, check.Throttled[p.Name])
		for _, w := range check.ParentWaits {
			p.BehindParents += w.Waiting
		}
	}
	causes := p.findCauses(ctx, c, consumers, checks)
	if p.olderThanReset() {
		p.Rate = 0 // it is calculated from the offsets, which do not change yet
		for i := range p.Consumers {
			p.Rate += p.Consumers[i].OK
		}
	}
	p.explain(c, causes, p.InFlight != nil || members.Type == protocol.ConsumePop)
	p.setSides(ctx, c)
	in.sort(c, p)
	p.Charts = []display.Chart{
		c.NewChart("Lag", display.Messages, part, "", watch.SeriesUnread+in.Group),
		c.NewChart("Consumed messages", display.PerSecond, part, "", watch.SeriesGroup+in.Group),
		c.NewChart("Oldest unread message", display.Seconds, part, "", watch.SeriesAge+in.Group),
	}
	// The tiles show what was measured just now.
	p.Charts[0].Series[0].Now, p.Charts[2].Series[0].Now = display.Point(p.Lag), display.Point(p.Behind)
	return p, nil
}

func (p *GroupPage) setQueues(ctx context.Context, c *api.Call, consumers []groupadmin.Consumer) error {
	maxLight := int32(protocol.MaxProgressRows)
	if c.ForPage {
		maxLight = protocol.FewLightQueues
	}
	stats, err := groupadmin.Backlog(ctx, c.Admin, c.Target, p.Name, maxLight)
	if err = c.Partial(err); err != nil {
		return err
	}
	type held struct {
		client string
		info   protocol.ProcessQueueInfo
	}
	holders := map[protocol.MessageQueue]held{}
	for _, m := range consumers {
		if m.Info != nil {
			for q, info := range m.Info.MQTable {
				if !info.Droped {
					holders[q] = held{m.ClientID, info}
				}
			}
		}
	}
	topics := map[string]map[protocol.MessageQueue]protocol.QueueTimeSpan{}
	p.Lag, p.Behind, p.InFlight = 0, 0, nil
	matching := int64(0)
	for _, q := range slices.SortedFunc(maps.Keys(stats.OffsetTable), protocol.MessageQueue.Compare) {
		o := stats.OffsetTable[q]
		if protocol.IsRetryTopic(q.Topic) && o.BrokerOffset == 0 {
			continue
		}
		row := groupQueue{Topic: q.Topic, Broker: q.BrokerName, Queue: q.QueueID, Member: holders[q].client, Offset: o.ConsumerOffset, End: o.BrokerOffset}
		row.Lag, row.InFlight, p.InFlight = o.Lag(), o.PopInFlight, protocol.AddInFlight(p.InFlight, o.PopInFlight)
		if o.LastTimestamp > 0 {
			row.Stored = time.UnixMilli(o.LastTimestamp)
		}
		if t := holders[q].info.LastConsumeTimestamp; t > 0 {
			row.Consumed = time.UnixMilli(t)
		}
		for _, r := range p.Resets {
			if at, found := r.Offsets[q]; found && at == o.ConsumerOffset {
				row.Reset, row.Consumed, row.Stored = r.At, time.Time{}, time.Time{}
				// A member with a full cache does not pull, and only learns of the reset when it does.
				info := holders[q].info
				row.Older = info.CachedMsgCount > 0 && info.CachedMsgMinOffset != o.ConsumerOffset
			}
		}
		if row.Lag > 0 {
			if _, asked := topics[q.Topic]; !asked {
				topics[q.Topic], _ = groupadmin.TimeSpans(ctx, c.Admin, c.Target, p.Name, q.Topic)
			}
			row.Behind = float64(topics[q.Topic][q].DelayTime) / 1000
		}
		if o.Matching != nil {
			matching, p.Matching = matching+min(*o.Matching, row.Lag), &matching
		} else {
			matching += row.Lag
		}
		p.Lag, p.Behind = p.Lag+row.Lag, max(p.Behind, row.Behind)
		if !slices.Contains(p.Topics, q.Topic) && !protocol.IsRetryTopic(q.Topic) && q.Topic != protocol.AllLightQueues {
			p.Topics = append(p.Topics, q.Topic)
		}
		p.Queues = append(p.Queues, row)
	}
	slices.SortStableFunc(p.Queues, func(a, b groupQueue) int { return cmp.Compare(b.Lag, a.Lag) })
	return nil
}

func (p *GroupPage) setMembers(consumers []groupadmin.Consumer) {
	same := map[string]int{}
	for _, m := range consumers {
		row := memberRow{Client: m.ClientID, Address: m.ClientAddr, Language: m.Language, Version: groupadmin.VersionOf(m.Connection), Subscriptions: []string{}}
		if m.Info == nil {
			row.Error = "no response"
			row.silent = m.Silent()
			if m.Err != nil && !row.silent {
				row.Error = m.Err.Error()
			}
			p.Consumers = append(p.Consumers, row)
			continue
		}
		row.fill(m.Info)
		same[strings.Join(row.Subscriptions, "\n")]++
		p.Consumers = append(p.Consumers, row)
	}
	usual, most := "", 0
	for text, n := range same {
		if n > most || n == most && text < usual {
			usual, most = text, n
		}
	}
	p.Differ = len(same) > 1
	for i := range p.Consumers {
		m := &p.Consumers[i]
		m.Odd = m.Error == "" && strings.Join(m.Subscriptions, "\n") != usual
	}
}

// fill sets what a member has reported.
func (m *memberRow) fill(info *protocol.ConsumerRunningInfo) {
	m.ordered = info.Properties[protocol.PropConsumeOrderly] == "true"
	for mq, q := range info.MQTable {
		if !q.Droped && !protocol.IsRetryTopic(mq.Topic) {
			m.Queues++
		}
		if !q.Droped {
			m.Waiting += int64(q.CachedMsgCount)
		}
	}
	for _, s := range info.StatusTable {
		m.OK, m.Failed, m.Took = m.OK+s.ConsumeOKTPS, m.Failed+s.ConsumeFailedTPS, max(m.Took, s.ConsumeRT)
	}
	if ms := naming.Number(info.Properties[protocol.PropConsumerStarted]); ms > 0 {
		m.Started = time.UnixMilli(ms)
	}
	for _, s := range info.SubscriptionSet {
		if !protocol.IsRetryTopic(s.Topic) {
			m.Subscriptions = append(m.Subscriptions, s.Topic+": "+cmp.Or(s.SubString, protocol.SubscribeAll))
		}
	}
	slices.Sort(m.Subscriptions)
}

// mostQueues returns the highest number of queues in a topic of the group.
func (p *GroupPage) mostQueues() (most int) {
	counts := map[string]int{}
	for _, q := range p.Queues {
		if !protocol.IsRetryTopic(q.Topic) {
			counts[q.Topic]++
			most = max(most, counts[q.Topic])
		}
	}
	return most
}

// olderThanReset reports whether a member still works on messages that it received before the offsets were reset.
func (p *GroupPage) olderThanReset() bool {
	return slices.ContainsFunc(p.Queues, func(q groupQueue) bool { return q.Older })
}

// resetLately reports whether the rates that members report may be from before a reset or a skip. They cover about a minute.
func (p *GroupPage) resetLately() bool {
	return len(p.Resets) > 0 && time.Since(p.Resets[0].At) < 2*time.Minute
}

// explain sets the reasons why the group may be behind, the most likely first. Members of a group that pops own no queues.
func (p *GroupPage) explain(c *api.Call, causes []groupcause.Cause, pops bool) {
	add := func(level, format string, args ...any) {
		p.Reasons = append(p.Reasons, api.Problem{Level: level, Text: c.Say(format, args...)})
	}
	if !p.Enabled {
		add(api.LevelError, "Consumption is disabled in the settings of the group.")
	}
	if p.Members == 0 && p.Lag > 0 && (len(p.Blocked) == 0 || p.Blocked[0].Deliveries != 1) { // A first delivery shows a consumer.
		add(api.LevelError, "No consumer is connected. Messages wait until one starts.")
	}
	for _, m := range p.Consumers {
		if m.silent && m.PausedBy == "" && p.Lag > 0 {
			add(api.LevelError, "%s", silentText(c, m.Client))
		}
	}
	if p.Throttled > 0 {
		p.Reasons = append(p.Reasons, api.Problem{Level: api.LevelWarning, Text: c.Say("The group is held back by its quota of %d messages per second. More members do not help.", p.Throttled), Path: "/quotas"})
	}
	if p.BehindParents > 0 {
		add(api.LevelWarning, "An ordered topic has grown. Messages in its new queues that wait for the earlier queues: %d.", p.BehindParents)
	}
	older := p.olderThanReset()
	if older {
		add(api.LevelWarning, "Members still work on messages that they received before the offsets were reset. After these, they continue at the new offsets.")
	}
	for i := range causes {
		f := &causes[i]
		text := FaultText(c, f)
		said := f.Silent != "" && slices.ContainsFunc(p.Reasons, func(r api.Problem) bool { return r.Text == text })
		if !said && (!older || f.Kind != protocol.FaultStuckMember || f.Hangs || len(f.Blockers) > 0) {
			add(api.LevelError, "%s", text)
		}
	}
	if p.Differ && !p.checked {
		add(api.LevelError, "The members have different subscriptions, so messages get lost. All members must subscribe to the same topics with the same filters.")
	}
	for _, m := range p.Consumers {
		switch {
		case m.PausedBy != "", m.silent && p.Lag > 0:
		case m.Error != "":
			add(api.LevelWarning, "Member %s does not report its state: %s.", m.Client, m.Error)
		case slices.ContainsFunc(p.Blocked, func(b blockedQueue) bool { return b.Member == m.Client }):
		case p.waitsAfterSkip(m.Client), slices.ContainsFunc(causes, func(f groupcause.Cause) bool { return f.Hangs && f.StuckMember() == m.Client }):
		case m.Failed > m.OK && m.ordered:
			if p.Lag > 0 && !p.resetLately() { // Otherwise the member is past its failures.
				add(api.LevelWarning, "Member %s consumes in order, and most of its attempts in the last minute have failed. Its log shows the reasons.", m.Client)
			}
		case m.Failed > m.OK:
			add(api.LevelError, "Member %s fails on most messages. The dead letters and the retry topic show the reasons.", m.Client)
		case m.Queues == 0 && !pops && p.Model != string(protocol.Broadcasting) && p.Members > p.mostQueues():
			add(api.LevelWarning, "Member %s has no queue: there are more members than queues. Add queues to the topic, or stop the member.", m.Client)
		}
	}
	if p.Lag == 0 || p.Members == 0 || len(p.Blocked) > 0 || p.Throttled > 0 || stuck(c.Snap, p.Name) {
		return // more members do not help a queue that makes no progress
	}
	if worst := p.Queues[0]; !pops && worst.Queue >= 0 && len(p.Queues) > 1 && 2*worst.Lag > p.Lag && worst.Lag > 100 {
		holder := cmp.Or(worst.Member, "nobody")
		add(api.LevelWarning, "Most unread messages are in one queue: %s of topic %s, which %s has.", naming.QueueText(worst.Broker, worst.Queue), worst.Topic, holder)
	}
}

type memberQuery struct {
	api.GroupName
	Client string `json:"client" doc:"client id of the member"`
}

type memberPage struct {
	memberRow
	Group    string            `json:"group" doc:"name of the consumer group"`
	Held     []heldQueue       `json:"heldQueues" doc:"queues that are assigned to the member"`
	Settings map[string]string `json:"settings" doc:"client settings that the member reports, by name"`
	Stack    string            `json:"stack" doc:"stack traces of the member's threads; empty if the client does not report them"`
}

// heldQueue is a queue that a member consumes.
type heldQueue struct {
	Topic    string    `json:"topic" doc:"name of the topic"`
	Broker   string    `json:"broker" doc:"name of the broker"`
	Queue    int32     `json:"queue" doc:"id of the queue at its broker"`
	Offset   int64     `json:"offset" doc:"consumer offset in the queue, as the member reports it; for a client of Kafka the committed offset, or -1 if none is known"`
	Waiting  int32     `json:"waitingMessages" doc:"number of messages of the queue that the member has received but not consumed yet"`
	Pulled   time.Time `json:"lastPull,omitzero" doc:"time at which the member last pulled from the queue; absent if the member reports no time"`
	Consumed time.Time `json:"lastConsumed,omitzero" doc:"time at which the member last consumed a message of the queue; absent if the member reports no time"`
}

// HandlersFirst moves the stack traces of threads that consume messages to the beginning. There may be hundreds of others.
func HandlersFirst(text string) string {
	stacks := strings.Split(strings.TrimSpace(text), "\n\n")
	other := func(stack string) int {
		if groupadmin.IsHandlerStack(stack) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(stacks, func(a, b string) int { return other(a) - other(b) })
	return strings.Join(stacks, "\n\n")
}

func ShowMember(ctx context.Context, c *api.Call, in *memberQuery) (*memberPage, error) {
	members, err := groupadmin.ReadMembers(ctx, c.Admin, c.Target, in.Group)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	if _, found := members.Clients[in.Client]; !found {
		return nil, apierror.Missing("client %s is not a connected member of group %s", in.Client, in.Group)
	}
	maps.DeleteFunc(members.Clients, func(id string, _ protocol.Connection) bool { return id != in.Client })
	m := groupadmin.Consumers(ctx, c.Admin, members, in.Group, true)[0]
	if m.Err != nil {
		return nil, m.Err
	}
	m.AddCommits(ctx, c.Admin, members, in.Group)
	p := &memberPage{Group: in.Group, Held: []heldQueue{}, Settings: m.Info.Properties, Stack: HandlersFirst(m.Info.Jstack)}
	p.memberRow = memberRow{Client: m.ClientID, Address: m.ClientAddr, Language: m.Language, Version: groupadmin.VersionOf(m.Connection), Subscriptions: []string{}}
	p.fill(m.Info)
	for _, q := range slices.SortedFunc(maps.Keys(m.Info.MQTable), protocol.MessageQueue.Compare) {
		info := m.Info.MQTable[q]
		if info.Droped {
			continue
		}
		row := heldQueue{Topic: q.Topic, Broker: q.BrokerName, Queue: q.QueueID, Offset: info.CommitOffset, Waiting: info.CachedMsgCount}
		if info.LastPullTimestamp > 0 {
			row.Pulled = time.UnixMilli(info.LastPullTimestamp)
		}
		if info.LastConsumeTimestamp > 0 {
			row.Consumed = time.UnixMilli(info.LastConsumeTimestamp)
		}
		p.Held = append(p.Held, row)
	}
	return p, nil
}
