// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// propertiesText formats properties as Java does, in the order in which they are stored.
func propertiesText(m *messageadmin.Stored) string {
	var parts []string
	message.EachProperty(m.Properties, func(name, value []byte) bool {
		parts = append(parts, string(name)+"="+string(value))
		return true
	})
	return "{" + strings.Join(parts, ", ") + "}"
}

// show prints a message, writes its body to a file, and prints what the groups have done with it.
func (c *call) show(m *messageadmin.Stored) error {
	file, err := saveBody(m)
	if err != nil {
		return err
	}
	for _, f := range []struct {
		name  string
		value any
	}{
		{"OffsetID:", m.OffsetID()}, {"Topic:", string(m.Topic)}, {"Tags:", "[" + cmp.Or(m.Tag(), "null") + "]"},
		{"Keys:", "[" + cmp.Or(strings.Join(m.Keys(), " "), "null") + "]"}, {"Queue ID:", m.QueueID}, {"Queue Offset:", m.QueueOffset},
		{"CommitLog Offset:", m.PhysicalOffset}, {"Reconsume Times:", m.ReconsumeTimes}, {"Born Timestamp:", millisText(m.BornTimestamp)},
		{"Store Timestamp:", millisText(m.StoreTimestamp)}, {"Born Host:", m.BornHost}, {"Store Host:", m.StoreHost}, {"System Flag:", m.SysFlag},
		{"Properties:", propertiesText(m)}, {"Message Body Path:", file},
	} {
		c.printf("%-20s %v\n", f.name, f.value)
	}
	tracks, err := messageadmin.Tracks(c.ctx, c.admin, m)
	if err != nil {
		return err
	}
	if len(tracks) == 0 {
		c.printf("\n\nWARN: No Consumer")
	}
	c.printf("\n\n")
	for _, t := range tracks {
		reason := "null"
		if t.Err != nil {
			reason = t.Err.Error()
		}
		c.printf("MessageTrack [consumerGroup=%s, trackType=%s, exceptionDesc=%s]\n", t.Group, t.State, reason)
	}
	return nil
}

// saveBody writes the body of a message to the file that RocketMQ's tool uses, and returns its name. Only its owner can read it.
func saveBody(m *messageadmin.Stored) (string, error) {
	body, err := m.Content()
	if err != nil {
		return "", err
	}
	// Other users can create the folder, and senders choose the name of the file: links must not lead out of the temporary directory.
	temp, err := os.OpenRoot(os.TempDir())
	if err != nil {
		return "", err
	}
	defer func() { _ = temp.Close() }()
	folder := filepath.Join("rocketmq", "msgbodys")
	if err := temp.MkdirAll(folder, 0o700); err != nil {
		return "", err
	}
	file := filepath.Join(folder, fileName(m.ID()))
	if err := temp.Remove(file); err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	f, err := temp.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	_, err = f.Write(body)
	return filepath.Join(os.TempDir(), file), errors.Join(err, f.Close())
}

// fileName returns the name of a file for an id. Clients choose their ids and those of messages, which must not lead to another
// directory.
func fileName(id string) string {
	name := strings.NewReplacer("/", "_", "\\", "_", "\x00", "_").Replace(id)
	if strings.Trim(name, ".") == "" {
		name = "_"
	}
	return name[:min(len(name), 200)]
}

// find returns the messages with an offset id or a unique id.
func (c *call) find(id string, all bool) ([]*messageadmin.Stored, error) {
	t := admin.Target{Cluster: c.get("c", "")}
	m, err := messageadmin.ByOffsetID(c.ctx, c.admin, t, id)
	if err == nil && strings.EqualFold(m.OffsetID(), id) {
		return []*messageadmin.Stored{m}, nil
	}
	if err != nil && !errors.Is(err, messageadmin.ErrUnknownOffsetID) && !errors.Is(err, messageadmin.ErrNoMessage) {
		return nil, err
	}
	found, err := messageadmin.ByKey(c.ctx, c.admin, t, messageadmin.KeyQuery{Topic: c.values["t"], Key: id, Unique: true})
	if len(found) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("CODE: %d  DESC: query message by id %s finished, but %w", protocol.NoMessage, id, messageadmin.ErrNoMessage))
	}
	if !all { // the newest of several copies
		found = found[len(found)-1:]
	}
	return found, err
}

// act shows messages, or lets a client consume them, or sends them again.
func (c *call) act(found []*messageadmin.Stored) error {
	for _, m := range found {
		var err error
		switch {
		case c.has("g") && c.has("d"):
			var r *protocol.ConsumeDirectlyResult
			if r, _, err = messageadmin.ConsumeDirectly(c.ctx, c.admin, m, c.values["g"], c.values["d"]); err == nil {
				c.printf("ConsumeMessageDirectlyResult [order=%t, autoCommit=%t, consumeResult=%s, remark=%s, spentTimeMills=%d]\n",
					r.Order, r.AutoCommit, r.ConsumeResult, cmp.Or(r.Remark, "null"), r.SpentTimeMills)
			}
		case c.isTrue("s", false):
			err = c.again(m)
		default:
			err = c.show(m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// again sends a copy of a message to its topic.
func (c *call) again(m *messageadmin.Stored) error {
	masters, err := c.admin.Readable(c.ctx, admin.Target{Broker: m.Broker})
	if err != nil {
		return err
	}
	job := &messageadmin.ResendJob{ToTopic: true, Spans: []topicadmin.QueueSpan{
		{Broker: masters[0], Topic: string(m.Topic), QueueID: m.QueueID, First: m.QueueOffset, End: m.QueueOffset + 1},
	}}
	summary, err := messageadmin.Resend(c.ctx, c.admin, job, func(r messageadmin.Resent) error {
		if r.Err == nil {
			to := protocol.MessageQueue{Topic: r.Topic, BrokerName: r.To.Broker, QueueID: r.To.QueueID}
			c.printf("prepare resend msg. originalMsgId=%s\nSendResult [sendStatus=%s, msgId=%s, messageQueue=%s, queueOffset=%d]\n",
				m.OffsetID(), sendStatus(r.Code), r.ID(), to, r.To.Offset)
		}
		return r.Err
	})
	if err == nil && summary.Skipped > 0 {
		return errors.New("the message was resent before: 'goddard dlq resend --again' or 'goddard message resend --again' sends another copy")
	}
	return err
}

// sendStatus returns the name of the result of a send that stored the message.
func sendStatus(code int32) string {
	if code == protocol.Success {
		return "SEND_OK"
	}
	return protocol.ResponseName(code)
}

func queryMsgByID(c *call) error {
	for id := range strings.SplitSeq(c.values["i"], ",") {
		found, err := c.find(strings.TrimSpace(id), false)
		if err != nil {
			return err
		}
		if err := c.act(found); err != nil {
			return err
		}
	}
	return nil
}

func queryMsgByUniqueKey(c *call) error {
	found, err := c.find(c.values["i"], c.has("a"))
	if err != nil {
		return err
	}
	return c.act(found)
}

func queryMsgByKey(c *call) error {
	limit, err := c.number("m", 64)
	if err != nil {
		return err
	}
	from, until, err := c.times("b", "e")
	if err != nil {
		return err
	}
	q := messageadmin.KeyQuery{Topic: c.values["t"], Key: c.values["k"], Since: from, Until: until, Max: int(limit)}
	found, err := messageadmin.ByKey(c.ctx, c.admin, admin.Target{Cluster: c.get("c", "")}, q)
	if len(found) == 0 {
		return cmp.Or(err, fmt.Errorf("CODE: %d  DESC: query message by key %s finished, but %w", protocol.NoMessage, q.Key, messageadmin.ErrNoMessage))
	}
	c.printf("%-50s %4s %40s %-200s\n", "#Message ID", "#QID", "#Offset", "#IndexKey")
	for _, m := range found {
		hour := m.StoredAt().Truncate(time.Hour).UnixMilli()
		c.printf("%-50s %4d %40d %-200s\n", m.ID(), m.QueueID, m.QueueOffset,
			fmt.Sprintf("%d@%s@K@%s@%s@%d", hour, m.Topic, q.Key, m.ID(), m.PhysicalOffset))
	}
	return err
}

func queryMsgByOffset(c *call) error {
	queue := int32(0)
	if err := c.numbers(map[string]*int32{"i": &queue}); err != nil {
		return err
	}
	offset, err := c.number("o", 0)
	if err != nil {
		return err
	}
	spans, err := c.spans(c.values["b"], &queue)
	if err != nil {
		return err
	}
	s := spans[0]
	if offset < s.First || offset >= s.End {
		return fmt.Errorf("queue %d of topic %s at broker %s has the offsets %d to %d: %w", queue, s.Topic, c.values["b"], s.First, s.End-1, messageadmin.ErrNoMessage)
	}
	s.First, s.End = offset, offset+1
	for m, err := range messageadmin.Messages(c.ctx, c.admin, s) {
		if err != nil {
			return err
		}
		return c.show(m)
	}
	return messageadmin.ErrNoMessage
}

// spans returns the queues of the topic in -t: all, or those of one broker, or one queue.
func (c *call) spans(broker string, queue *int32) ([]topicadmin.QueueSpan, error) {
	spans, err := topicadmin.Spans(c.ctx, c.admin, admin.Target{Broker: broker}, c.values["t"])
	if err != nil {
		return nil, err
	}
	if queue != nil {
		spans = slices.DeleteFunc(spans, func(s topicadmin.QueueSpan) bool { return s.QueueID != *queue })
		if len(spans) == 0 {
			return nil, fmt.Errorf("topic %s has no queue %d", c.values["t"], *queue)
		}
	}
	return spans, nil
}

// selection selects messages.
type selection struct {
	tags        *protocol.SubscriptionData
	from, until time.Time
	limit       int64 // 0: none
	bodies      bool  // whether bodies are printed
}

// ended reports whether a message, and all later ones, were stored too late.
func (s *selection) ended(m *messageadmin.Stored) bool {
	return !s.until.IsZero() && m.StoredAt().After(s.until)
}

// has reports whether a message is selected, unless ended.
func (s *selection) has(m *messageadmin.Stored) bool {
	return !m.StoredAt().Before(s.from) && (s.tags.SubString == protocol.SubscribeAll || slices.Contains(s.tags.TagsSet, m.Tag()))
}

// printQueue prints the selected messages of a queue and reduces the limit by their number. It returns false when the limit is reached.
func (c *call) printQueue(s topicadmin.QueueSpan, sel *selection) (more bool, err error) {
	for m, err := range messageadmin.Messages(c.ctx, c.admin, s) {
		if err != nil {
			return false, err
		}
		if sel.ended(m) {
			return true, nil
		}
		if !sel.has(m) {
			continue
		}
		text, err := messageText(m, sel.bodies)
		if err != nil {
			return false, err
		}
		c.printf("%s\n", text)
		if sel.limit > 0 {
			if sel.limit--; sel.limit == 0 {
				return false, nil
			}
		}
	}
	return true, nil
}

// messageText formats a message as RocketMQ's MessageExt.
func messageText(m *messageadmin.Stored, withBody bool) (string, error) {
	body, err := m.Content()
	if err != nil {
		return "", err
	}
	signed := make([]string, len(body))
	for i, b := range body {
		signed[i] = fmt.Sprint(int8(b))
	}
	text := "NOT PRINT BODY"
	if withBody {
		text = string(body)
	}
	return fmt.Sprintf("MSGID: %s MessageExt [brokerName=%s, queueId=%d, storeSize=%d, queueOffset=%d, sysFlag=%d, bornTimestamp=%d, bornHost=/%s, "+
		"storeTimestamp=%d, storeHost=/%s, msgId=%s, commitLogOffset=%d, bodyCRC=%d, reconsumeTimes=%d, preparedTransactionOffset=%d, "+
		"toString()=Message{topic='%s', flag=%d, properties=%s, body=[%s], transactionId='null'}] BODY: %s",
		m.ID(), m.Broker, m.QueueID, m.Size, m.QueueOffset, m.SysFlag, m.BornTimestamp, m.BornHost, m.StoreTimestamp, m.StoreHost, m.OffsetID(),
		m.PhysicalOffset, m.BodyCRC, m.ReconsumeTimes, m.PreparedOffset, m.Topic, m.Flag, propertiesText(m), strings.Join(signed, ", "), text), nil
}

func printMsg(c *call) error {
	sel := selection{bodies: c.isTrue("d", true)}
	var err error
	if sel.from, sel.until, err = c.times("b", "e"); err != nil {
		return err
	}
	if sel.tags, err = protocol.ParseTagExpression(c.values["t"], c.get("s", protocol.SubscribeAll)); err != nil {
		return err
	}
	spans, err := c.spans("", nil)
	if err != nil {
		return err
	}
	for _, s := range spans {
		c.printf("minOffset=%d, maxOffset=%d, %s\n", s.First, s.End, protocol.MessageQueue{Topic: s.Topic, BrokerName: s.Broker.Name, QueueID: s.QueueID})
		if _, err := c.printQueue(s, &sel); err != nil {
			return err
		}
		c.printf("%s\n", strings.Repeat("-", 56))
	}
	return nil
}

func printMsgByQueue(c *call) error {
	sel := selection{bodies: c.isTrue("d", false)}
	var err error
	if sel.from, sel.until, err = c.times("b", "e"); err != nil {
		return err
	}
	if sel.tags, err = protocol.ParseTagExpression(c.values["t"], c.get("s", protocol.SubscribeAll)); err != nil {
		return err
	}
	queue := int32(0)
	if err := c.numbers(map[string]*int32{"i": &queue}); err != nil {
		return err
	}
	spans, err := c.spans(c.values["a"], &queue)
	if err != nil {
		return err
	}
	if c.isTrue("p", false) {
		if _, err := c.printQueue(spans[0], &sel); err != nil {
			return err
		}
	}
	if !c.isTrue("f", false) {
		return nil
	}
	tags := map[string]int{}
	for m, err := range messageadmin.Messages(c.ctx, c.admin, spans[0]) {
		if err != nil {
			return err
		}
		if sel.has(m) && !sel.ended(m) {
			tags[m.Tag()]++
		}
	}
	for _, tag := range slices.Sorted(maps.Keys(tags)) {
		c.printf("Tag: %-30s Count: %d\n", tag, tags[tag])
	}
	return nil
}

func consumeMessage(c *call) error {
	sel := selection{bodies: true, tags: &protocol.SubscriptionData{SubString: protocol.SubscribeAll}}
	var err error
	if sel.limit, err = c.number("c", 128); err != nil || sel.limit < 1 {
		return cmp.Or(err, error(usageError("-c: want at least 1")))
	}
	if sel.from, sel.until, err = c.times("s", "e"); err != nil {
		return err
	}
	offset, err := c.number("o", 0)
	if err != nil {
		return err
	}
	var queue *int32
	switch {
	case c.has("i") && !c.has("b"):
		return usageError("-i needs -b, the name of the broker")
	case c.has("o") && !c.has("i"):
		return usageError("-o needs -b and -i, the broker and the queue")
	case c.has("i"):
		queue = new(int32)
		if err := c.numbers(map[string]*int32{"i": queue}); err != nil {
			return err
		}
	}
	spans, err := c.spans(c.get("b", ""), queue)
	if err != nil {
		return err
	}
	c.printf("Consume ok\n")
	for _, s := range spans {
		s.First = max(s.First, offset)
		if more, err := c.printQueue(s, &sel); err != nil || !more {
			return err
		}
	}
	return nil
}

const sendRow = "%-32s  %-4v  %-20s    %s\n"

func sendMessage(c *call) error {
	n := &messageadmin.Note{Topic: c.values["t"], Tag: c.get("c", ""), Keys: c.get("k", ""), Body: []byte(c.values["p"])}
	if c.has("i") || c.has("b") {
		if !c.has("i") || !c.has("b") {
			return usageError("-b and -i, the name of a broker and a queue id, must be used together")
		}
		n.Queue = &groupadmin.QueueRef{Broker: c.values["b"]}
		if err := c.numbers(map[string]*int32{"i": &n.Queue.ID}); err != nil {
			return err
		}
	}
	sent, err := messageadmin.Send(c.ctx, c.admin, n)
	if err != nil {
		return err
	}
	c.printf(sendRow, "#Broker Name", "#QID", "#Send Result", "#MsgId")
	c.printf(sendRow, sent.At.Broker, sent.At.QueueID, sendStatus(sent.Code), sent.ID)
	return nil
}

func checkMsgSendRT(c *call) error {
	amount, err := c.number("a", 100)
	if err != nil {
		return err
	}
	size, err := c.number("s", 128)
	if err != nil || size < 1 || size > 4<<20 {
		return cmp.Or(err, error(usageError("-s: want 1 to 4194304 bytes")))
	}
	const row = "%-32s  %-4v  %-20v    %v\n"
	c.printf(row, "#Broker Name", "#QID", "#Send Result", "#RT")
	total, n := time.Duration(0), 0
	for i := range amount {
		start := time.Now()
		sent, err := messageadmin.Send(c.ctx, c.admin, &messageadmin.Note{Topic: c.values["t"], Body: slices.Repeat([]byte("a"), int(size))})
		if errors.Is(err, admin.ErrNoTopic) || c.ctx.Err() != nil {
			return err
		}
		took := time.Since(start)
		if i > 0 { // the first one includes connecting
			total, n = total+took, n+1
		}
		if err != nil {
			c.printf(row, "", "", false, took.Milliseconds())
			continue
		}
		c.printf(row, sent.At.Broker, sent.At.QueueID, true, took.Milliseconds())
	}
	c.printf("Avg RT: %.2f\n", float64(total.Milliseconds())/float64(max(n, 1)))
	return nil
}
