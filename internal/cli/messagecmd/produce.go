// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// produceFlags holds the flags of the command produce.
type produceFlags struct {
	command.Connection
	file         string
	whole        bool
	tag          string
	keys         []string
	properties   []string
	shardingKey  string
	keySeparator string
	shardByKey   bool
	queue        string
	count        int
	delayLevel   int
	delay        time.Duration
	deliverAt    string
	deliveryTime time.Time // parsed from deliverAt
	noWait       bool
	tombstone    bool
	group        string
	timeout      time.Duration
	quiet        bool
	output       render.Format

	places   *messageadmin.KeyPlaces // set if the keys choose the queues of a compacted topic
	creation creationNotice
	// keyQueue is the queue of the first message with --keys. keysNoted is true if no hint about further queues is needed.
	keyQueue  *client.Queue
	keysNoted bool
}

func NewProduce() *cobra.Command {
	var f produceFlags
	cmd := &cobra.Command{
		Use:   "produce TOPIC [MESSAGE...]",
		Short: "Send messages to a topic",
		Long: "Send messages to a topic, and print id, queue and offset of each.\n\n" +
			"Each MESSAGE is sent as one message. Without MESSAGE, each line of --file or of standard input is\n" +
			"sent. Empty lines are skipped, because RocketMQ has no empty messages. Messages are sent one after\n" +
			"another, so that the order in each queue is that of the input. If a message cannot be sent, the\n" +
			"command continues with the next one, and the exit code is 1. It stops if no name server responds, or\n" +
			"if the topic has no queue to write to.\n\n" +
			"After the first 100 lines, up to 256 consecutive lines share a request and, without a sharding key,\n" +
			"a queue. Each queue still gets its share of the lines, in order, and no line waits for further input.\n" +
			"With --shard-by-key, this begins after 8 lines, and the requests for all queues are sent together.\n" +
			"Delayed and large messages, and topics with deduplication or compaction, use one request each.\n\n" +
			"If a broker creates the topic for the first message, the command says so on standard error.\n\n" +
			"Lines in UTF-16 are sent as UTF-8, and a byte order mark is left out. Use --whole for binary data.",
		Example: "  goddard produce orders hello\n" +
			"  goddard produce orders --tag created --keys 4711 --property region=eu '{\"id\":4711}'\n" +
			"  tail -F app.log | goddard produce logs\n" +
			"  goddard produce users --file users.txt --key-separator :",
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args[0], args[1:]) },
	}
	f.Connection.AddTo(cmd)
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&f.file, "file", "f", "", "read messages from this file, one per line; - is standard input")
	flags.BoolVar(&f.whole, "whole", false, "send the whole file or standard input as one message, byte for byte")
	flags.StringVarP(&f.tag, "tag", "t", "", "tag, for filters of consumers")
	flags.StringSliceVarP(&f.keys, "keys", "k", nil, "keys for searching, separated by commas; in a compacted topic, they choose the queue")
	flags.StringArrayVarP(&f.properties, "property", "p", nil, "property as NAME=VALUE; can be repeated")
	flags.StringVar(&f.shardingKey, "sharding-key", "", "messages with the same sharding key go to the same queue")
	flags.StringVar(&f.keySeparator, "key-separator", "", "the text before the first occurrence of this separator is the key of the message, the rest is its body")
	flags.BoolVar(&f.tombstone, "tombstone", false, "each MESSAGE or line is a key to delete from a compacted topic, in each queue that has it, unless a flag chooses the queue")
	flags.BoolVar(&f.shardByKey, "shard-by-key", false, "use the keys of each message as its sharding key; a compacted topic gets that by default")
	flags.StringVar(&f.queue, "queue", "", "queue to send to: "+command.QueueSyntax+" (default: all queues in turn)")
	flags.IntVar(&f.count, "count", 1, "how often to send all messages")
	flags.IntVar(&f.delayLevel, "delay-level", 0, "deliver later: 1 to 18 for 1s 5s 10s 30s 1m..10m 20m 30m 1h 2h (changed by the broker setting messageDelayLevel)")
	flags.DurationVar(&f.delay, "delay", 0, "deliver after this time, at most three days (requires RocketMQ 5.0; changed by the broker setting timerMaxDelaySec)")
	flags.StringVar(&f.deliverAt, "deliver-at", "", "deliver at this time (2026-01-31T08:00:00, @SECONDS or @MILLISECONDS), with the same limit as --delay")
	flags.BoolVar(&f.noWait, "no-wait", false, "request a response before the message is on disk and on replicas")
	flags.StringVar(&f.group, "group", "", "producer group (default DEFAULT_PRODUCER)")
	flags.DurationVar(&f.timeout, "timeout", 3*time.Second, "maximum time to send a message, including retries")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "print only errors, and the messages that are not safe yet")
	f.output.AddTo(cmd, "text", "json")
	return cmd
}

// run sends the messages and prints the results.
func (f *produceFlags) run(cmd *cobra.Command, topic string, args []string) error {
	template, queue, err := f.template(topic)
	if err != nil {
		return err
	}
	if f.deliverAt != "" && time.Since(f.deliveryTime) > time.Minute && !f.quiet {
		cmd.PrintErrf("goddard: --deliver-at %s is in the past, %s: the messages are delivered at once\n", f.deliverAt, render.MomentText(f.deliveryTime))
	}
	bodies, done, err := f.bodies(cmd, args)
	if err != nil {
		return err
	}
	defer done()
	if f.tombstone || f.keySeparator != "" || len(f.keys) > 0 {
		a, err := f.Admin(f.timeout)
		if err != nil {
			return err
		}
		defer func() { _ = a.Close() }()
		if err := f.checkCompaction(cmd, a, topic); err != nil {
			return err
		}
	}
	options := []client.ProducerOption{f.Option(), client.SendTimeout(f.timeout)}
	if f.group != "" {
		options = append(options, client.ProducerGroup(f.group))
	}
	if queue != nil { // for batches
		selected := func(*client.Message, []client.Queue) client.Queue { return *queue }
		options = append(options, client.SelectQueue(selected))
	}
	p, err := client.NewProducer(options...)
	if err != nil {
		return f.Explain(err)
	}
	defer func() { _ = p.Close() }()
	command.BeginWork(cmd)
	if queue != nil {
		cluster := command.ClusterFlags{Connection: f.Connection, Timeout: f.timeout}
		named, err := cluster.Queues(cmd.Context(), topic, f.queue)
		if err != nil {
			return err
		}
		*queue = named[0]
	}
	if !f.quiet {
		f.creation = newCreationNotice(f.Connection, f.timeout, topic)
		defer f.creation.close()
	}
	return f.send(cmd, p, template, queue, bodies)
}

// checkCompaction refuses tombstones for a topic that is not compacted, and lets the keys choose the queues of one that is,
// unless a flag does. It sets places.
func (f *produceFlags) checkCompaction(cmd *cobra.Command, a *admin.Conn, topic string) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
	defer cancel()
	switch places, err := messageadmin.NewKeyPlaces(ctx, a, topic); {
	case places == nil && f.tombstone:
		return fmt.Errorf("--tombstone: %w", cmp.Or(err, fmt.Errorf("topic %s is not compacted", topic)))
	case places == nil, f.queue != "", f.shardingKey != "": // after an error, the send reports what is wrong
	default:
		f.places, f.shardByKey = places, true
	}
	return nil
}

// template returns the fields that all messages have in common, and the queue of --queue.
func (f *produceFlags) template(topic string) (client.Message, *client.Queue, error) {
	m := client.Message{
		Topic: topic, Tag: f.tag, Keys: f.keys, ShardingKey: f.shardingKey,
		Delivery: client.Level(f.delayLevel), NoWait: f.noWait, Properties: map[string]string{},
	}
	if err := protocol.CheckTopic(topic); err != nil {
		return m, nil, err
	}
	for _, p := range f.properties {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return m, nil, fmt.Errorf("--property %s: want NAME=VALUE", p)
		}
		m.Properties[name] = value
	}
	if f.deliverAt != "" {
		var err error
		if f.deliveryTime, err = (textvalue.Clock{Now: time.Now(), Ahead: true}).Time(f.deliverAt); err != nil {
			return m, nil, fmt.Errorf("--deliver-at %s: %w", f.deliverAt, err)
		}
	}
	switch {
	case f.count < 1:
		return m, nil, fmt.Errorf("--count=%d: want at least 1", f.count)
	case f.delayLevel < 0:
		return m, nil, fmt.Errorf("--delay-level=%d: want 1 to 18", f.delayLevel)
	case f.delay > 0 && f.delayLevel > 0:
		return m, nil, errors.New("--delay and --delay-level cannot be used together")
	case f.deliverAt != "" && (f.delay > 0 || f.delayLevel > 0):
		return m, nil, errors.New("--deliver-at cannot be used together with --delay or --delay-level")
	case f.timeout <= 0:
		return m, nil, fmt.Errorf("--timeout=%s: must be above 0", f.timeout)
	case f.queue != "" && f.shardingKey != "":
		return m, nil, errors.New("--queue and --sharding-key cannot be used together")
	case f.tombstone && (f.keySeparator != "" || len(f.keys) > 0):
		return m, nil, errors.New("with --tombstone, the messages are the keys: leave out --keys and --key-separator")
	case f.shardByKey && (f.queue != "" || f.shardingKey != ""):
		return m, nil, errors.New("--shard-by-key cannot be used together with --queue or --sharding-key")
	case f.shardByKey && len(f.keys) == 0 && f.keySeparator == "" && !f.tombstone:
		return m, nil, errors.New("--shard-by-key needs keys: add --keys or --key-separator")
	case f.queue == "":
		return m, nil, nil
	}
	q, err := command.ParseQueue(topic, f.queue)
	return m, &q, err
}

// send sends all messages --count times.
func (f *produceFlags) send(cmd *cobra.Command, p *client.Producer, template client.Message, queue *client.Queue, bodies iter.Seq2[string, error]) error {
	ctx := cmd.Context()
	s := &lineSender{
		flags:    f,
		producer: p,
		template: template,
		queue:    queue,
		out:      cmd.OutOrStdout(),
		failures: failureReport{out: cmd.ErrOrStderr(), explain: f.Explain},
		mayBatch: sync.OnceValue(func() bool { return f.mayBatch(ctx, template) }),
		singles:  singlesFirst,
	}
	if f.shardByKey {
		s.singles = keyedSinglesFirst
	}
	defer s.failures.flush()
	for texts, err := range parallel.ReadAhead(ctx, repeated(bodies, f.count), func(text string) int { return len(text) }) {
		switch {
		case err == nil:
			s.send(ctx, texts)
		case errors.As(err, new(inputWarning)):
			_, _ = render.Fprintln(cmd.ErrOrStderr(), "goddard: "+err.Error())
		case errors.Is(err, errLongLine), ctx.Err() != nil:
			s.count(ctx, err)
		default:
			return fmt.Errorf("read messages: %w", err)
		}
		if s.stopped {
			break
		}
	}
	return s.outcome(ctx)
}

// repeated returns the bodies a number of times, but their errors only once.
func repeated(bodies iter.Seq2[string, error], times int) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		var kept []string
		for text, err := range bodies {
			if err == nil && times > 1 {
				kept = append(kept, text)
			}
			if !yield(text, err) {
				return
			}
		}
		for range times - 1 {
			for _, text := range kept {
				if !yield(text, nil) {
					return
				}
			}
		}
	}
}

// outcome returns the error that summarizes the sends, or nil if all have succeeded.
func (s *lineSender) outcome(ctx context.Context) error {
	sent, failed := s.sent, s.failed
	switch {
	case failed > 0 && s.stopped: // Counting the rest could block on the input.
		return fmt.Errorf("%s; stopped after message %d, and skipped any further input", s.failureSummary(), sent+failed)
	case failed > 0:
		return errors.New(s.failureSummary())
	case ctx.Err() != nil:
		return fmt.Errorf("interrupted after %d messages", sent)
	}
	return nil
}

// failureSummary returns the numbers of the messages that have failed.
func (s *lineSender) failureSummary() string {
	unsent, all := s.failed-s.unconfirmed, s.sent+s.failed
	switch {
	case s.unconfirmed == 0:
		return fmt.Sprintf("%d of %d messages were not sent", unsent, all)
	case unsent == 0:
		return fmt.Sprintf("%d of %d messages were not confirmed, and may be stored", s.unconfirmed, all)
	}
	return fmt.Sprintf("%d of %d messages were not sent, and %d more were not confirmed, and may be stored", unsent, all, s.unconfirmed)
}

// messageOf returns the template m with the body and the keys of one line.
func (f *produceFlags) messageOf(m client.Message, text string) (client.Message, error) {
	if f.keySeparator != "" {
		key, body, ok := strings.Cut(text, f.keySeparator)
		if !ok {
			return m, fmt.Errorf("message %q has no key: it does not contain the separator %q", shorten(text), f.keySeparator)
		}
		m.Keys, text = append([]string{strings.TrimPrefix(key, textfile.Mark)}, m.Keys...), body
	}
	m.Body = []byte(text)
	if f.tombstone {
		m.Keys, m.Body, m.Tombstone = strings.Fields(text), nil, true
	}
	if f.shardByKey {
		m.ShardingKey = strings.Join(m.Keys, " ")
	}
	return m, nil
}

// sendOne sends one message and prints its position.
func (f *produceFlags) sendOne(
	ctx context.Context, out io.Writer, p *client.Producer, m client.Message, queue *client.Queue,
) error {
	due := f.deliveryTime
	if f.delay > 0 {
		due = time.Now().Add(f.delay)
	}
	if !due.IsZero() {
		m.Delivery = client.At(due)
	}
	holders, err := f.places.Queues(ctx, m.ShardingKey, f.tombstone)
	if err != nil {
		return err
	}
	if len(holders) == 0 {
		return f.sendTo(ctx, out, p, m, queue, due)
	}
	for _, q := range holders {
		err = errors.Join(err, f.sendTo(ctx, out, p, m, &client.Queue{Topic: q.Topic, Broker: q.BrokerName, ID: int(q.QueueID)}, due))
	}
	return err
}

// sendTo sends a message to a queue, or for nil to the queue that the producer chooses, and prints its position.
func (f *produceFlags) sendTo(ctx context.Context, out io.Writer, p *client.Producer, m client.Message, queue *client.Queue, due time.Time) error {
	var r client.SendResult
	var err error
	f.creation.beforeSend(ctx)
	if queue != nil {
		r, err = p.SendTo(ctx, *queue, &m)
	} else {
		r, err = p.Send(ctx, &m)
	}
	return f.report(ctx, out, r, due, err)
}

// report prints the position of a message if it is stored, and otherwise returns err, the error of its send.
func (f *produceFlags) report(ctx context.Context, out io.Writer, r client.SendResult, due time.Time, err error) error {
	status := "SEND_OK"
	if errors.Is(err, client.ErrNotDurable) { // the message is stored and will be delivered
		status, err = protocol.ResponseName(int32(client.CodeOf(err))), nil
	}
	if f.quiet && status != "SEND_OK" {
		_, _ = render.Fprintf(f.ErrOut(), "goddard: message %s is not safe yet (%s): %s has it, but has not confirmed that it is "+
			"on disk and on the replicas. Send it again if it must not be lost\n", r.ID, status, r.Queue.Broker)
	}
	if err != nil || f.quiet {
		return err
	}
	f.noteSpreadKeys(r.Queue)
	f.creation.afterStore(ctx, r, f.delayLevel > 0 || !due.IsZero())
	return f.print(out, r, due, status)
}

// noteSpreadKeys tells the user once that --keys has not kept the messages in one queue, as a key of Kafka would.
func (f *produceFlags) noteSpreadKeys(q client.Queue) {
	switch {
	case len(f.keys) == 0, f.keysNoted, f.shardByKey, f.shardingKey != "":
	case f.keyQueue == nil:
		f.keyQueue = &q
	case *f.keyQueue != q:
		f.keysNoted = true
		_, _ = render.Fprintf(f.ErrOut(), "goddard: -k (--keys) is only for searching, so these messages go to several queues: "+
			"add --shard-by-key to keep the order of a key's messages\n")
	}
}

func shorten(text string) string {
	if runes := []rune(text); len(runes) > 40 {
		return string(runes[:40]) + "…"
	}
	return text
}

// SentLine is the JSON form of a result.
type SentLine struct {
	ID       string `json:"id"`
	Topic    string `json:"topic"`
	Broker   string `json:"broker"`
	Queue    int    `json:"queue"`
	Offset   int64  `json:"offset"` // -1 for a delayed message
	OffsetID string `json:"offsetId"`
	Status   string `json:"status"`

	DeliverAt    string `json:"deliverAt,omitempty"`
	RecallHandle string `json:"recallHandle,omitempty"` // for 'goddard timer cancel'
	Duplicate    bool   `json:"duplicate,omitempty"`    // nothing was stored, and the other fields describe the first message
}

// print prints the position of a message. A delayed message gets its offset when it is delivered. If it can be cancelled
// until then, print also prints its recall handle.
func (f *produceFlags) print(out io.Writer, r client.SendResult, due time.Time, status string) error {
	delayed := f.delayLevel > 0 || due.After(time.Now()) || r.RecallHandle != ""
	if delayed {
		r.Offset = -1
	}
	if r.Duplicate { // the first message has its own time
		due = time.Time{}
	}
	if f.output.Value == "json" {
		return render.PrintJSON(out, SentLine{
			r.ID, r.Queue.Topic, r.Queue.Broker, r.Queue.ID, r.Offset, r.OffsetID, status, render.MomentJSON(due), r.RecallHandle, r.Duplicate,
		})
	}
	if status == "SEND_OK" {
		status = ""
	} else {
		status = "  " + status
	}
	if r.Duplicate {
		status += "  duplicate: not stored again"
	}
	offset := fmt.Sprintf("offset %d", r.Offset)
	switch {
	case delayed && r.Duplicate:
		offset = "delivered as first sent"
	case delayed && !due.IsZero():
		offset = "delivered at " + render.MomentText(due)
	case delayed:
		offset = "delivered later"
	}
	if r.RecallHandle != "" {
		offset += "  recall handle " + r.RecallHandle
	}
	_, err := render.Fprintf(out, "%s  queue %s:%d  %s%s\n", r.ID, r.Queue.Broker, r.Queue.ID, offset, status)
	return err
}
