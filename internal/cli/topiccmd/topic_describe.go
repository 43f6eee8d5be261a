// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopicDescribe() *cobra.Command {
	var f command.ClusterFlags
	var watch command.Watching
	cmd := &cobra.Command{
		Use:   "describe TOPIC",
		Short: "Show settings, retention, queues and consumer groups of a topic",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return watch.Run(cmd, func() error {
				d, err := describeTopic(cmd, a, f.Target, args[0])
				if d == nil {
					return f.Explain(err)
				}
				if f.Output.Value == "json" {
					return errors.Join(render.PrintJSON(cmd.OutOrStdout(), d), f.Explain(err))
				}
				return errors.Join(d.print(cmd), f.Explain(err))
			})
		},
	}
	f.AddTo(cmd)
	watch.AddTo(cmd)
	return cmd
}

// topicDescription is the JSON form of a topic's description.
type topicDescription struct {
	Topic      string                           `json:"topic"`
	Brokers    []topicAtBroker                  `json:"brokers"`
	Queues     []queueLine                      `json:"queues"`
	Groups     []string                         `json:"groups"`
	Dedup      map[string]*protocol.DedupStatus `json:"dedup,omitempty"` // by broker
	Compaction *protocol.TopicSize              `json:"compaction,omitempty"`
	TimedBytes int64                            `json:"timedBytes,omitempty"` // see protocol.TopicSize

	lacksQueues, lacksGroups bool // a broker has not returned them
}

type topicAtBroker struct {
	Broker      string            `json:"broker"`
	Cluster     string            `json:"cluster"`
	ReadQueues  int32             `json:"readQueues"`
	WriteQueues int32             `json:"writeQueues"`
	Perm        string            `json:"perm"`
	Order       bool              `json:"order"`
	Attributes  map[string]string `json:"attributes,omitempty"`

	Growth    *growthState         `json:"growth,omitempty"`
	Retention topicadmin.Retention `json:"retention,omitzero"`
	// UnreadHours, Holds and Refused are those of protocol.LogHolds.
	UnreadHours int64              `json:"unreadHours,omitempty"`
	Holds       []protocol.LogHold `json:"holds,omitempty"`
	Refused     bool               `json:"refused,omitempty"`
}

// queueLine is one queue with the offsets of its oldest message and of the next one.
type queueLine struct {
	Broker string        `json:"broker"`
	Queue  int32         `json:"queue"`
	First  int64         `json:"first"`
	Next   int64         `json:"next"`
	LastAt render.Moment `json:"lastAt,omitzero"`
	// Partition is the number of the queue for Kafka's clients. It is nil if the queue has none yet.
	Partition *int `json:"partition,omitempty"`
}

// describeTopic queries the cluster. If some queries failed, it returns an error and the rest of the description; nil
// if the topic does not exist.
func describeTopic(cmd *cobra.Command, a *admin.Conn, t admin.Target, topic string) (*topicDescription, error) {
	ctx := a.LookUp(cmd.Context(), topic)
	data, err := a.TopicRoute(ctx, topic)
	if err != nil {
		return nil, err
	}
	if _, err := a.MastersOfTopic(ctx, t, topic); err != nil {
		return nil, err // the target is wrong
	}
	awaitStats := admin.Start(func() (map[protocol.MessageQueue]protocol.TopicOffset, error) {
		return topicadmin.TopicStats(ctx, a, t, topic)
	})
	awaitGroups := admin.Start(func() ([]string, error) { return topicadmin.VisibleTopicGroups(ctx, a, t, topic) })
	awaitSize := admin.Start(func() (*protocol.TopicSize, error) { return topicadmin.Size(ctx, a, t, topic) })
	awaitHolds := admin.Start(func() (map[string]protocol.LogHolds, error) { return topicadmin.Holds(ctx, a, t, topic) })
	d := &topicDescription{Topic: topic, Brokers: []topicAtBroker{}, Queues: []queueLine{}, Groups: []string{}}
	configs, retentions, configErr := topicadmin.ConfigsWithRetention(ctx, a, t, topic)
	if configs == nil {
		return nil, configErr
	}
	for _, q := range data.QueueDatas {
		if t != (admin.Target{}) && configs[q.BrokerName] == nil {
			continue
		}
		at := topicAtBroker{
			Broker: q.BrokerName, Cluster: clusterOf(data, q.BrokerName), ReadQueues: q.ReadQueueNums, WriteQueues: q.WriteQueueNums,
			Perm: strings.ToLower(protocol.PermText(q.Perm)),
		}
		if cfg := configs[q.BrokerName]; cfg != nil {
			at.Order, at.Attributes = cfg.Order, cfg.Attributes
			at.Growth = growthOf(cfg)
			delete(at.Attributes, protocol.AttrGrowth)
			at.Retention = retentions[q.BrokerName]
		}
		d.Brokers = append(d.Brokers, at)
	}
	stats, statsErr := awaitStats()
	for _, q := range slices.SortedFunc(maps.Keys(stats), protocol.MessageQueue.Compare) {
		s := stats[q]
		d.Queues = append(d.Queues, queueLine{Broker: q.BrokerName, Queue: q.QueueID, First: s.MinOffset, Next: s.MaxOffset, LastAt: render.Moment(s.LastUpdateTimestamp)})
	}
	d.addPartitions()
	groups, groupsErr := awaitGroups()
	d.Groups = append(d.Groups, groups...)
	d.lacksQueues, d.lacksGroups = statsErr != nil, groupsErr != nil
	if statsErr == nil {
		d.addSize(awaitSize())
	}
	if statsErr == nil && groupsErr == nil {
		holds, err := awaitHolds()
		if err != nil { // The description is useful without them.
			a.Notice("the groups that hold unread messages are not known: %v", err)
		}
		d.addHolds(holds)
	}
	var dedupErr error
	if route.New(topic, data).Dedup && statsErr == nil {
		d.Dedup, dedupErr = topicadmin.DedupStatus(ctx, a, t, topic)
	}
	return d, errors.Join(configErr, statsErr, groupsErr, dedupErr)
}

// addPartitions adds the numbers of the queues, if the topic has any.
func (d *topicDescription) addPartitions() {
	partitions := map[protocol.NumberedQueue]*int{}
	for _, b := range d.Brokers {
		numbers, _ := protocol.ParseQueueNumbers(b.Attributes[protocol.AttrQueueNumbers]) // brokers store only valid ones
		for i, q := range numbers {
			partitions[q] = &i
		}
	}
	for i, q := range d.Queues {
		d.Queues[i].Partition = partitions[protocol.NumberedQueue{Broker: q.Broker, ID: q.Queue}]
	}
}

// addSize adds what the queues do not show. An error is ignored, because Java brokers do not know the request.
func (d *topicDescription) addSize(size *protocol.TopicSize, err error) {
	if err != nil {
		return
	}
	d.TimedBytes = size.TimedBytes
	if slices.ContainsFunc(d.Brokers, func(b topicAtBroker) bool { return protocol.IsCompacted(b.Attributes) }) {
		d.Compaction = size
	}
}

func clusterOf(data *protocol.TopicRouteData, broker string) string {
	for _, b := range data.BrokerDatas {
		if b.BrokerName == broker {
			return b.Cluster
		}
	}
	return ""
}

func (d *topicDescription) print(cmd *cobra.Command) error {
	out := cmd.OutOrStdout()
	brokers := render.Table{Head: []string{"BROKER", "CLUSTER", "READ", "WRITE", "PERM", "ORDER", "ATTRIBUTES"}}
	for _, b := range d.Brokers {
		var attributes []string
		for _, name := range slices.Sorted(maps.Keys(b.Attributes)) {
			attributes = append(attributes, name+"="+b.Attributes[name])
		}
		brokers.Add(b.Broker, b.Cluster, strconv.Itoa(int(b.ReadQueues)), strconv.Itoa(int(b.WriteQueues)), b.Perm,
			strconv.FormatBool(b.Order), strings.Join(attributes, " "))
	}
	queues := render.Table{Head: []string{"BROKER", "QUEUE", "FIRST", "NEXT", "MESSAGES", "LAST MESSAGE"}}
	numbered := slices.ContainsFunc(d.Queues, func(q queueLine) bool { return q.Partition != nil })
	if numbered {
		queues.Head = append(queues.Head, "PARTITION")
	}
	total := int64(0)
	for _, q := range d.Queues {
		total += q.Next - q.First
		row := []string{q.Broker, strconv.Itoa(int(q.Queue)), strconv.FormatInt(q.First, 10), strconv.FormatInt(q.Next, 10),
			strconv.FormatInt(q.Next-q.First, 10), q.LastAt.String()}
		if q.Partition != nil {
			row = append(row, strconv.Itoa(*q.Partition))
		} else if numbered {
			row = append(row, "-")
		}
		queues.Add(row...)
	}
	size := fmt.Sprintf("%d messages in %d queues", total, len(d.Queues))
	if c := d.Compaction; c != nil {
		size = fmt.Sprintf("%d messages in %d queues; compaction keeps %d of them, and has removed %d others, which the column MESSAGES still counts",
			max(total-c.RemovedMessages, 0), len(d.Queues), c.CompactedMessages, c.RemovedMessages)
	}
	if d.TimedBytes > 0 {
		size += "; its timed and delayed messages take about " + textvalue.FormatBytes(d.TimedBytes) + " of the log"
	}
	if d.lacksQueues && len(d.Queues) == 0 {
		size = "messages and queues unknown"
	} else if d.lacksQueues {
		size += ", without the brokers that have failed"
	}
	details := render.Lines(retentionLines(d.Brokers) + growthLines(d.Topic, d.Brokers))
	if _, err := render.Fprintf(out, "Topic %s: %s\n%s\n", d.Topic, size, details); err != nil {
		return err
	}
	if err := brokers.Print(out); err != nil {
		return err
	}
	if err := printWindows(out, d.Dedup); err != nil {
		return err
	}
	if _, err := render.Fprintln(out); err != nil {
		return err
	}
	if err := queues.Print(out); err != nil {
		return err
	}
	groups := "none"
	if len(d.Groups) > 0 {
		groups = strings.Join(d.Groups, ", ")
	} else if d.lacksGroups {
		groups = "unknown"
	}
	if _, err := render.Fprintf(out, "\nConsumer groups: %s\n", groups); err != nil {
		return err
	}
	return d.printHolds(out)
}
