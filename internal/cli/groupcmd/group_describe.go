// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newGroupDescribe() *cobra.Command {
	var f command.ClusterFlags
	var watch command.Watching
	cmd := &cobra.Command{
		Use:   "describe GROUP",
		Short: "Show settings, members and offsets of a consumer group",
		Long: "Show the settings and members of a consumer group, and for each queue its offset, the member that\n" +
			"consumes it, how many messages wait in this client, and when it last consumed one.\n" +
			"'goddard client describe' shows more about a member.\n\n" +
			"Members of a POP group own no queues. Messages in flight have been received but not acknowledged\n" +
			"yet, and count as lag. A lite group has one row for each broker, with the sums of its lite topics;\n" +
			"'goddard topic lite' lists them.\n\n" +
			"The lag of a group with lanes, or of a lane, counts only the messages of its own side. With more than\n" +
			"2,000 unread messages in a queue, that is an estimate.",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return watch.Run(cmd, func() error {
				d, err := describeGroup(cmd, a, &f, args[0])
				if d == nil {
					return f.Explain(err)
				}
				if f.Output.Value == "json" {
					return errors.Join(render.PrintJSON(cmd.OutOrStdout(), d), err)
				}
				return errors.Join(d.print(cmd), err)
			})
		},
	}
	f.AddTo(cmd)
	watch.AddTo(cmd)
	return cmd
}

// groupDescription is the JSON form of a group's description.
type groupDescription struct {
	Group         string            `json:"group"`
	Brokers       []groupAtBroker   `json:"brokers"`
	Model         string            `json:"model,omitempty"`
	DeliversToAll bool              `json:"deliversToAll,omitempty"`
	Members       []memberLine      `json:"members"`
	Subscriptions map[string]string `json:"subscriptions"`
	Progress      []progressLine    `json:"progress"`
	Lag           int64             `json:"lag"`
	InFlight      *int64            `json:"inFlight,omitempty"` // nil if the group does not pop
	Lanes         []laneLine        `json:"lanes,omitempty"`    // of the group, or the group itself if it is a lane
	groupDelays
}

type groupAtBroker struct {
	Broker      string `json:"broker"`
	Enabled     bool   `json:"enabled"`
	Broadcast   bool   `json:"broadcast"`
	Orderly     bool   `json:"orderly"`
	RetryMax    int32  `json:"retryMax"`
	RetryQueues int32  `json:"retryQueues"`
	OrderBy     string `json:"orderBy,omitempty"`
	Prefetch    int    `json:"prefetch,omitempty"`
}

type memberLine struct {
	Client   string `json:"client"`
	Addr     string `json:"addr"`
	Language string `json:"language"`
	Version  string `json:"version"`
	Fault    string `json:"fault,omitempty"`    // why the member did not report its queues
	PausedBy string `json:"pausedBy,omitempty"` // the client id or host with which the member was paused
}

// progressLine is the progress of the group in one queue.
type progressLine struct {
	Topic  string        `json:"topic"`
	Broker string        `json:"broker"`
	Queue  int32         `json:"queue"`
	Offset int64         `json:"offset"` // of the next message to consume
	Next   int64         `json:"next"`   // of the next message to be written
	Lag    int64         `json:"lag"`
	LastAt render.Moment `json:"lastAt,omitzero"` // when the last message consumed was stored

	Client       string        `json:"client,omitempty"`      // the member that consumes the queue
	Waiting      int32         `json:"waiting,omitempty"`     // messages in the client that are not consumed yet
	LastConsumed render.Moment `json:"lastConsumed,omitzero"` // when the client consumed a message of the queue

	InFlight *int64 `json:"inFlight,omitempty"` // popped and not acknowledged; nil if the group does not pop
}

// describeGroup queries the cluster. If some queries failed, it returns an error and the rest of the description; nil
// if the group does not exist.
func describeGroup(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, group string) (*groupDescription, error) {
	ctx := cmd.Context()
	configs, configErr := groupadmin.Group(ctx, a, f.Target, group)
	if configs == nil {
		return nil, configErr
	}
	d := &groupDescription{
		Group: group, Brokers: []groupAtBroker{}, Members: []memberLine{}, Subscriptions: map[string]string{}, Progress: []progressLine{},
	}
	for _, broker := range slices.Sorted(maps.Keys(configs)) {
		c := configs[broker]
		d.DeliversToAll = d.DeliversToAll || c.DeliversToAll()
		d.Brokers = append(d.Brokers, groupAtBroker{
			broker, c.ConsumeEnable, c.ConsumeBroadcastEnable, c.ConsumeMessageOrderly, c.RetryMaxTimes, c.RetryQueueNums,
			c.Attributes[protocol.AttrOrderBy], c.Prefetch(),
		})
	}
	members, membersErr := groupadmin.ReadMembers(ctx, a, f.Target, group)
	if members != nil {
		d.addMembers(members, configs.PausedMembers())
	}
	if len(d.Brokers) > 0 {
		safety.IgnoredRetryLimit(configs[d.Brokers[0].Broker], members).Notify(a)
	}
	progress, progressErr := groupadmin.SummedProgress(ctx, a, f.Target, group, protocol.MaxProgressRows)
	d.addProgress(progress)
	retriesErr := d.addRetries(ctx, a, f.Target)
	if members != nil {
		d.addHolders(groupadmin.Consumers(ctx, a, members, group, false))
	}
	checks, _ := groupadmin.CheckGroups(ctx, a, f.Target, group) // Java brokers do not know the request
	d.Lanes = laneLines(checks)
	if d.Lag > 0 {
		d.groupDelays = readDelays(ctx, a, f.Target, checks)
	}
	if paused := configs.PausedMembers(); len(paused) > 0 {
		d.Paused = map[string][]string{group: paused}
	}
	return d, errors.Join(configErr, membersErr, progressErr, retriesErr)
}

// addHolders adds what the members report about their queues.
func (d *groupDescription) addHolders(consumers []groupadmin.Consumer) {
	for i := range consumers {
		c := &consumers[i]
		j := slices.IndexFunc(d.Members, func(m memberLine) bool { return m.Client == c.ClientID })
		if c.Err != nil {
			d.Members[j].Fault = "fails: " + c.Err.Error()
			if errors.Is(c.Err, context.DeadlineExceeded) || protocol.CodeOf(c.Err) == protocol.ConsumeMsgTimeout {
				d.Members[j].Fault = "does not respond"
			}
			continue
		}
		for k := range d.Progress {
			p := &d.Progress[k]
			q, ok := c.Info.MQTable[protocol.MessageQueue{BrokerName: p.Broker, QueueID: p.Queue, Topic: p.Topic}]
			if ok && !q.Droped {
				p.Client, p.Waiting, p.LastConsumed = c.ClientID, q.CachedMsgCount, render.Moment(q.LastConsumeTimestamp)
			}
		}
	}
}

// addRetries adds the queues of the group's retry topic in which it has no progress yet: all of their messages wait. Java brokers do not report them.
func (d *groupDescription) addRetries(ctx context.Context, a *admin.Conn, t admin.Target) error {
	spans, err := topicadmin.Spans(ctx, a, t, protocol.RetryTopic(d.Group))
	if errors.Is(err, admin.ErrNoTopic) {
		return nil
	}
	for _, s := range spans {
		known := slices.ContainsFunc(d.Progress, func(p progressLine) bool {
			return p.Topic == s.Topic && p.Broker == s.Broker.Name && p.Queue == s.QueueID
		})
		if known || s.Count() == 0 {
			continue
		}
		d.Lag += s.Count()
		d.Progress = append(d.Progress, progressLine{
			Topic: s.Topic, Broker: s.Broker.Name, Queue: s.QueueID, Offset: s.First, Next: s.End, Lag: s.Count(),
		})
	}
	return err
}

func (d *groupDescription) addMembers(m *groupadmin.Members, paused []string) {
	d.Model = string(m.Model)
	for _, id := range slices.Sorted(maps.Keys(m.Clients)) {
		c := m.Clients[id]
		d.Members = append(d.Members, memberLine{id, c.ClientAddr, c.Language, groupadmin.VersionOf(c), "",
			groupadmin.PausedBy(paused, id, c.ClientAddr)})
	}
	for topic, s := range m.Subscriptions {
		d.Subscriptions[topic] = s.SubString
	}
}

// addProgress adds the queues in which the group has progress.
func (d *groupDescription) addProgress(progress map[protocol.MessageQueue]protocol.OffsetWrapper) {
	for _, q := range slices.SortedFunc(maps.Keys(progress), protocol.MessageQueue.Compare) {
		p := progress[q]
		d.Lag, d.InFlight = d.Lag+p.Lag(), protocol.AddInFlight(d.InFlight, p.PopInFlight)
		d.Progress = append(d.Progress, progressLine{
			Topic: q.Topic, Broker: q.BrokerName, Queue: q.QueueID,
			Offset: p.ConsumerOffset, Next: p.BrokerOffset, Lag: p.Lag(), LastAt: render.Moment(p.LastTimestamp), InFlight: p.PopInFlight,
		})
	}
}

func (d *groupDescription) print(cmd *cobra.Command) error {
	out := cmd.OutOrStdout()
	brokers := render.Table{Head: []string{"BROKER", "ENABLED", "BROADCAST", "ORDERLY", "RETRIES", "RETRY QUEUES"}}
	limited := slices.ContainsFunc(d.Brokers, func(b groupAtBroker) bool { return b.Prefetch > 0 })
	if limited {
		brokers.Head = append(brokers.Head, "PREFETCH")
	}
	for _, b := range d.Brokers {
		orderly := strconv.FormatBool(b.Orderly)
		if b.Orderly && b.OrderBy == protocol.OrderByKey {
			orderly = "by key"
		}
		row := []string{b.Broker, strconv.FormatBool(b.Enabled), strconv.FormatBool(b.Broadcast), orderly,
			strconv.Itoa(int(b.RetryMax)), strconv.Itoa(int(b.RetryQueues)), strconv.Itoa(b.Prefetch)}
		brokers.Add(row[:len(brokers.Head)]...)
	}
	members := render.Table{Head: []string{"MEMBER", "ADDRESS", "LANGUAGE", "VERSION", "STATE"}}
	for _, m := range d.Members {
		state := cmp.Or(m.Fault, "ok")
		if m.PausedBy != "" {
			state = strings.TrimSuffix("paused, "+m.Fault, ", ")
		}
		members.Add(m.Client, m.Addr, m.Language, cmp.Or(m.Version, "-"), state)
	}
	subscriptions := render.Table{Head: []string{"TOPIC", "FILTER"}}
	for _, topic := range slices.Sorted(maps.Keys(d.Subscriptions)) {
		subscriptions.Add(topic, d.Subscriptions[topic])
	}
	now := time.Now()
	progress := render.Table{Head: []string{"TOPIC", "BROKER", "QUEUE", "OFFSET", "NEXT", "LAG", "LAST STORED AT", "MEMBER", "WAITING", "LAST CONSUMED"}}
	ofKafka := slices.ContainsFunc(d.Members, func(m memberLine) bool { return m.Language == groupadmin.LanguageKafka })
	var inFlight []*int64
	for _, p := range d.Progress {
		inFlight = append(inFlight, p.InFlight)
		waiting, consumed := "-", "-"
		if p.Client != "" && !ofKafka {
			waiting, consumed = strconv.Itoa(int(p.Waiting)), p.LastConsumed.Ago(now)
		}
		queue := groupadmin.QueueText(p.Queue)
		if p.Topic == protocol.AllLightQueues {
			queue = "all"
		}
		progress.Add(p.Topic, p.Broker, queue, strconv.FormatInt(p.Offset, 10), strconv.FormatInt(p.Next, 10),
			strconv.FormatInt(p.Lag, 10), p.LastAt.String(), cmp.Or(p.Client, "-"), waiting, consumed)
	}
	addInFlight(&progress, inFlight)
	size := render.Counted(int64(len(d.Members)), "member")
	if d.DeliversToAll {
		size += ", each gets every message"
	} else if d.Model != "" {
		size += ", " + d.Model
	}
	lag := render.Counted(d.Lag, "message") + " behind"
	if d.InFlight != nil {
		lag += fmt.Sprintf(", %d in flight", *d.InFlight)
	}
	_, err := render.Fprintf(out, "Group %s: %s, %s\n", d.Group, size, lag)
	for _, t := range []render.Table{brokers, laneTable(d.Lanes), members, subscriptions, progress} {
		if err == nil && len(t.Rows) > 0 {
			_, err = render.Fprintln(out)
		}
		if err == nil {
			err = t.Print(out)
		}
	}
	if err != nil {
		return err
	}
	return d.groupDelays.print(out)
}

// addInFlight adds a last column with the messages in flight of each row, unless all are nil because nobody pops.
func addInFlight(t *render.Table, counts []*int64) {
	if !slices.ContainsFunc(counts, func(n *int64) bool { return n != nil }) {
		return
	}
	t.Head = append(t.Head, "IN FLIGHT")
	for i, n := range counts {
		text := "-"
		if n != nil {
			text = strconv.FormatInt(*n, 10)
		}
		t.Rows[i] = append(t.Rows[i], text)
	}
}
