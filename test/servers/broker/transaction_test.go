// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	commit   = int(message.TransactionCommit)
	rollback = int(message.TransactionRollback)
)

// half is a half message that was sent.
type half struct {
	topic, group, id string
	queueOffset      string
	physical         int64
}

// sendHalf sends a half message of a producer group to queue 0 of a topic. pairs are further properties.
func (r *running) sendHalf(topic, group, body, pairs string) half {
	r.Helper()
	a := r.send(topic, body, ext{"a": group, "f": message.TransactionPrepared, "i": string(propertyText("TRAN_MSG=true PGROUP=" + group + " " + pairs))})
	_, at, err := message.ParseOffsetID(a.ext("msgId"))
	if err != nil {
		r.Fatal(err)
	}
	return half{topic: topic, group: group, id: a.ext("transactionId"), queueOffset: a.ext("queueOffset"), physical: at}
}

// endExt is the header of a request that ends a transaction.
func endExt(h half, how int, more ext) ext {
	e := ext{
		"producerGroup": h.group, "tranStateTableOffset": h.queueOffset, "commitLogOffset": h.physical, "commitOrRollback": how,
		"fromTransactionCheck": false, "msgId": h.id, "transactionId": h.id,
	}
	maps.Copy(e, more)
	return e
}

func (r *running) endTransaction(h half, how int, more ext) answer {
	r.Helper()
	return r.call(protocol.EndTransaction, endExt(h, how, more))
}

// callOneway sends a request that expects no response.
func (r *running) callOneway(code int32, e ext) {
	r.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if err := r.client.Oneway(ctx, r.addr, &remoting.Command{Code: code, Fields: e.fields()}); err != nil {
		r.Fatal(err)
	}
}

// transactionsOf returns the pending transactions of a topic.
func (r *running) transactionsOf(topic string) []protocol.PendingTransaction {
	r.Helper()
	var list protocol.TransactionList
	if err := javajson.Unmarshal(r.success(protocol.ListTransactions, ext{"topic": topic, "max": 10_000}).Body, &list); err != nil {
		r.Fatal(err)
	}
	if list.Total != len(list.Transactions) {
		r.Errorf("total %d, %d transactions", list.Total, len(list.Transactions))
	}
	return list.Transactions
}

// end returns the end of queue 0 of a topic: the number of delivered messages.
func (r *running) end(topic string) int64 {
	_, end := r.Probe().Store.QueueRange(topic, 0)
	return end
}

func TestCommittedTransaction(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), name("P")
	h := r.sendHalf(topic, group, "paid", "TAGS=A UNIQ_KEY=K1 DELAY=0 TIMER_DELAY_SEC=0")
	if h.id != "K1" || r.end(topic) != 0 {
		t.Errorf("transaction id %s, %d messages before the commit", h.id, r.end(topic))
	}
	list := r.transactionsOf(topic)
	if len(list) != 1 || list[0].ID != "K1" || list[0].Group != group || list[0].PhysicalOffset != h.physical || list[0].StoreTimestamp == 0 {
		t.Errorf("pending: %+v", list)
	}
	if a := r.endTransaction(h, commit, nil); a.Code != protocol.Success {
		t.Fatalf("commit: %d %s", a.Code, a.Remark)
	}
	if got := r.transactionsOf(topic); len(got) != 0 {
		t.Errorf("pending after the commit: %+v", got)
	}
	m := r.first(topic, 0)
	if string(m.Body) != "paid" || m.SysFlag != message.TransactionCommit || m.PreparedOffset != h.physical {
		t.Errorf("delivered: %q, system flag %d, prepared offset %d", m.Body, m.SysFlag, m.PreparedOffset)
	}
	properties := message.ParseProperties(m.Properties)
	for name, want := range map[string]string{
		"TAGS": "A", "UNIQ_KEY": "K1", "__transactionId__": "K1", "TRAN_MSG": "true", "PGROUP": group,
		"REAL_TOPIC": "", "REAL_QID": "", "DELAY": "", "TIMER_DELAY_SEC": "",
	} {
		if properties[name] != want {
			t.Errorf("property %s=%q, want %q", name, properties[name], want)
		}
	}
	// A Java broker finds the end in the op message.
	op := r.first(protocol.TopicTransOpHalf, 0)
	if string(op.Body) != h.queueOffset+"," || op.PhysicalOffset != m.PhysicalOffset+int64(m.Size) {
		t.Errorf("op message %q at %d, after the message at %d", op.Body, op.PhysicalOffset, m.PhysicalOffset)
	}
	if tags, _ := message.FindProperty(op.Properties, message.PropTags); string(tags) != "d" {
		t.Errorf("op message has tags %q", tags)
	}
}

func TestRolledBackTransaction(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	h := r.sendHalf(topic, name("P"), "x", "")
	if a := r.endTransaction(h, rollback, nil); a.Code != protocol.Success {
		t.Fatalf("rollback: %d %s", a.Code, a.Remark)
	}
	if got := r.transactionsOf(topic); len(got) != 0 || r.end(topic) != 0 {
		t.Errorf("pending: %+v, delivered: %d", got, r.end(topic))
	}
}

// A transaction ends once, whatever comes later.
func TestRepeatedEnds(t *testing.T) {
	t.Parallel()
	r := start(t)
	for _, tt := range []struct {
		first, second int
		code          int32
		remark        string
		delivered     int64
	}{
		{commit, commit, protocol.Success, "", 1},
		{rollback, rollback, protocol.Success, "", 0},
		{commit, rollback, protocol.SystemError, "the transaction was committed before", 1},
		{rollback, commit, protocol.SystemError, "the transaction was rolled back before", 0},
	} {
		topic := r.topic()
		h := r.sendHalf(topic, name("P"), "x", "")
		r.endTransaction(h, tt.first, nil)
		if a := r.endTransaction(h, tt.second, nil); a.Code != tt.code || a.Remark != tt.remark {
			t.Errorf("%d, then %d: answer %d %q", tt.first, tt.second, a.Code, a.Remark)
		}
		if got := r.end(topic); got != tt.delivered {
			t.Errorf("%d, then %d: %d messages delivered, want %d", tt.first, tt.second, got, tt.delivered)
		}
	}
}

func TestWrongEndsOfTransactions(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), name("P")
	h := r.sendHalf(topic, group, "x", "")
	normal := r.send(topic, "normal", props("PGROUP="+group))
	_, at, _ := message.ParseOffsetID(normal.ext("msgId"))
	for _, tt := range []struct {
		situation string
		how       int
		more      ext
		remark    string
	}{
		{"another group", commit, ext{"producerGroup": "other"}, "The producer group wrong"},
		{"another queue offset", commit, ext{"tranStateTableOffset": 1 << 40}, "The transaction state table offset wrong"},
		{"beyond the end of the log", commit, ext{"commitLogOffset": 1 << 50}, "Find prepared transaction message failed"},
		{"within the record", rollback, ext{"commitLogOffset": h.physical + 1}, "Find prepared transaction message failed"},
		{"negative offset", commit, ext{"commitLogOffset": -1}, "Find prepared transaction message failed"},
		{"an ordinary message", commit, ext{"commitLogOffset": at, "tranStateTableOffset": 0}, "Find prepared transaction message failed: "},
		{"another decision", 7, nil, "commitOrRollback is 7"},
		{"no group", commit, ext{"producerGroup": nil}, "producerGroup"},
	} {
		if a := r.endTransaction(h, tt.how, tt.more); a.Code != protocol.SystemError || !strings.Contains(a.Remark, tt.remark) {
			t.Errorf("%s: answer %d %q", tt.situation, a.Code, a.Remark)
		}
	}
	if got := r.transactionsOf(topic); len(got) != 1 || r.end(topic) != 1 {
		t.Errorf("pending: %+v, delivered: %d", got, r.end(topic))
	}
}

// The topic may have been deleted, and created again, since the half message was sent.
func TestCommitToADeletedTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	h := r.sendHalf(topic, name("P"), "x", "")
	r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
	for range 2 {
		if a := r.endTransaction(h, commit, nil); a.Code != protocol.TopicNotExist {
			t.Errorf("answer %d %s", a.Code, a.Remark)
		}
		r.topic(func(c *protocol.TopicConfig) { c.TopicName = topic })
	}
	if r.end(topic) != 0 || len(r.transactionsOf("")) != 1 {
		t.Errorf("%d messages in the new topic, %d pending transactions", r.end(topic), len(r.transactionsOf("")))
	}
	if list := r.transactionsOf(topic); len(list) != 0 {
		t.Errorf("the new topic has the transactions of the old one: %+v", list)
	}
}

func TestListedTransactions(t *testing.T) {
	t.Parallel()
	r := start(t)
	a, b := r.topic(), r.topic()
	r.sendHalf(a, "p1", "x", "")
	r.sendHalf(b, "p1", "x", "")
	last := r.sendHalf(b, "p2", "x", "")
	for _, tt := range []struct {
		more       ext
		total, got int
	}{{nil, 3, 3}, {ext{"topic": a}, 1, 1}, {ext{"group": "p1"}, 2, 2}, {ext{"max": 1}, 3, 1}, {ext{"group": "p1", "max": 1}, 2, 1}, {ext{"topic": a, "group": "p2"}, 0, 0}} {
		var list protocol.TransactionList
		if err := javajson.Unmarshal(r.success(protocol.ListTransactions, tt.more).Body, &list); err != nil {
			t.Fatal(err)
		}
		if list.Total != tt.total || len(list.Transactions) != tt.got {
			t.Errorf("%v: total %d, %d transactions", tt.more, list.Total, len(list.Transactions))
		}
	}
	// A producer that does not know the outcome gets no response.
	r.callOneway(protocol.EndTransaction, endExt(last, 0, nil))
	r.until("the answer is in the list", func() bool { return r.transactionsOf(b)[1].LastAnswer == "unknown" })
	if want, _ := strconv.ParseInt(last.queueOffset, 10, 64); r.transactionsOf(b)[1].QueueOffset != want {
		t.Errorf("%+v", r.transactionsOf(b)[1])
	}
}

// quickChecks configures transactions to be due at once.
func quickChecks(c *broker.Config) {
	c.Transactions.Timeout, c.Transactions.CheckInterval, c.Transactions.CheckMax = 0, 100*time.Millisecond, 3
}

// producer is a member of a producer group.
type producer struct {
	*remoting.Conn
	checks chan *remoting.Command
}

func (p *producer) ServeCommand(x *remoting.Exchange) { p.checks <- x.Request.Clone() }

func (r *running) producer(clientID, group string) *producer {
	r.Helper()
	p := &producer{checks: make(chan *remoting.Command, 10_000)}
	p.Conn = r.dial(p)
	r.heartbeat(p.Conn, protocol.HeartbeatData{
		ClientID: clientID, ConsumerDataSet: []protocol.ConsumerData{}, ProducerDataSet: []protocol.ProducerData{{GroupName: group}},
	})
	return p
}

// check returns the next check that a producer gets, and its message.
func (p *producer) check(t testing.TB) (*remoting.Command, message.Record) {
	t.Helper()
	select {
	case cmd := <-p.checks:
		records, err := message.DecodeAll(cmd.Body)
		if err != nil || len(records) != 1 || cmd.Code != protocol.CheckTransactionState {
			t.Fatalf("request %d with %d messages: %v", cmd.Code, len(records), err)
		}
		return cmd, records[0]
	case <-time.After(testTimeout):
		t.Fatal("no check")
	}
	return nil, message.Record{}
}

// Any member of the group is asked, also one that joined later, while the one that sent the message is gone.
func TestCheckGoesToAnyMember(t *testing.T) {
	t.Parallel()
	r := start(t, quickChecks)
	topic, group := r.topic(), name("P")
	h := r.sendHalf(topic, group, "x", "TAGS=A")
	p := r.producer("later", group)
	cmd, m := p.check(t)
	if string(m.Topic) != topic || string(m.Body) != "x" || m.QueueID != 0 || m.PhysicalOffset != h.physical {
		t.Errorf("message %+v", m)
	}
	for name, want := range map[string]string{"TAGS": "A", "TRANSACTION_CHECK_TIMES": "1", "REAL_TOPIC": topic, "PGROUP": group} {
		if got, _ := message.FindProperty(m.Properties, name); string(got) != want {
			t.Errorf("property %s=%q, want %q", name, got, want)
		}
	}
	if !cmd.IsOneway() || cmd.Fields.Text("transactionId") != h.id || cmd.Fields.Text("tranStateTableOffset") != h.queueOffset ||
		cmd.Fields.Text("commitLogOffset") != strconv.FormatInt(h.physical, 10) || cmd.Fields.Text("bname") != "broker-a" {
		t.Errorf("header %v", cmd.Fields)
	}
	if a := r.endTransaction(h, commit, ext{"fromTransactionCheck": true}); a.Code != protocol.Success {
		t.Errorf("commit: %d %s", a.Code, a.Remark)
	}
	r.readable(topic, 0, 1)
}

// The properties of a half message can be as long as the broker accepts. The check and the copy of a transaction that is given up do not
// need more.
func TestLongestPropertiesOfAHalf(t *testing.T) {
	t.Parallel()
	for _, seal := range []bool{false, true} {
		r := start(t, quickChecks, func(c *broker.Config) { c.Transactions.CheckMax, c.Store.Recovery.AppendSeal = 1, seal })
		topic, group := r.topic(), name("P")
		length := message.MaxProperties
		for {
			text := propertyText("TRAN_MSG=true CHECK_IMMUNITY_TIME_IN_SECONDS=0 PGROUP=" + group + " own=" + strings.Repeat("x", length))
			a := r.trySend(topic, "x", ext{"a": group, "f": message.TransactionPrepared, "i": string(text)})
			if a.Code == protocol.Success {
				break
			}
			length--
		}
		_, m := r.producer("p", group).check(t)
		p := propertiesOf(&m)
		if len(p["own"]) != length || p["PGROUP"] != group || string(m.Topic) != topic {
			t.Errorf("check with a property of %d bytes instead of %d, group %s, topic %s", len(p["own"]), length, p["PGROUP"], m.Topic)
		}
		m = r.first(protocol.TopicTransCheckMax, 0)
		if p := propertiesOf(&m); len(p["own"]) != length || p["REAL_TOPIC"] != topic {
			t.Errorf("given up with a property of %d bytes instead of %d, for topic %s", len(p["own"]), length, p["REAL_TOPIC"])
		}
		r.until("the transaction is ended", func() bool { return len(r.transactionsOf(topic)) == 0 })
	}
}

// A half message for LMQs leaves space for its offsets there, which the commit adds.
func TestLongestPropertiesOfAHalfForLMQs(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Store.LMQ.Enable = true })
	topic, group := r.topic(), name("P")
	for length := message.MaxProperties; ; length-- {
		text := propertyText("TRAN_MSG=true INNER_MULTI_DISPATCH=%LMQ%a,%LMQ%b PGROUP=" + group + " own=" + strings.Repeat("x", length))
		a := r.trySend(topic, "x", ext{"a": group, "f": message.TransactionPrepared, "i": string(text)})
		if a.Code != protocol.Success {
			continue
		}
		_, at, err := message.ParseOffsetID(a.ext("msgId"))
		if err != nil {
			t.Fatal(err)
		}
		h := half{topic: topic, group: group, id: a.ext("transactionId"), queueOffset: a.ext("queueOffset"), physical: at}
		if a := r.endTransaction(h, commit, nil); a.Code != protocol.Success {
			t.Errorf("commit: %d %s", a.Code, a.Remark)
		}
		return
	}
}

// A member that never answers does not keep a transaction from being checked by another one.
func TestHangingProducer(t *testing.T) {
	t.Parallel()
	r := start(t, quickChecks, func(c *broker.Config) { c.Transactions.CheckMax = 100 })
	topic, group := r.topic(), name("P")
	a, b := r.producer("a", group), r.producer("b", group)
	for range 4 {
		r.sendHalf(topic, group, "x", "")
	}
	for _, p := range []*producer{a, b} {
		seen := map[int64]bool{}
		for len(seen) < 4 {
			_, m := p.check(t)
			seen[m.QueueOffset] = true
		}
	}
}

// After transactionCheckMax checks without a decision the message goes to another topic. The transaction cannot be committed then.
func TestUndecidedTransaction(t *testing.T) {
	t.Parallel()
	r := start(t, quickChecks)
	topic, group := r.topic(), name("P")
	h := r.sendHalf(topic, group, "x", "")
	p := r.producer("p", group)
	for n := range 3 {
		_, m := p.check(t)
		if got, _ := message.FindProperty(m.Properties, message.PropCheckTimes); string(got) != strconv.Itoa(n+1) {
			t.Errorf("check %d says %s", n+1, got)
		}
		r.callOneway(protocol.EndTransaction, endExt(h, 0, ext{"fromTransactionCheck": true}))
	}
	m := r.first(protocol.TopicTransCheckMax, 0)
	properties := message.ParseProperties(m.Properties)
	if string(m.Body) != "x" || properties["REAL_TOPIC"] != topic || properties["TRANSACTION_CHECK_TIMES"] != "3" || properties["UNIQ_KEY"] != h.id {
		t.Errorf("message %q, %v", m.Body, properties)
	}
	r.until("the transaction is ended", func() bool { return len(r.transactionsOf(topic)) == 0 })
	if a := r.endTransaction(h, commit, ext{"fromTransactionCheck": true}); a.Code != protocol.SystemError || !strings.Contains(a.Remark, "TRANS_CHECK_MAX_TIME_TOPIC") {
		t.Errorf("late commit: %d %s", a.Code, a.Remark)
	}
	if len(p.checks) != 0 || r.end(topic) != 0 {
		t.Errorf("%d more checks, %d messages delivered", len(p.checks), r.end(topic))
	}
}

// Rounds without a producer, or before the immunity is over, do not count as checks.
func TestRoundsThatDoNotCount(t *testing.T) {
	t.Parallel()
	r := start(t, quickChecks, func(c *broker.Config) { c.Transactions.CheckInterval = 10 * time.Millisecond })
	topic, group := r.topic(), name("P")
	r.sendHalf(topic, group, "later", "CHECK_IMMUNITY_TIME_IN_SECONDS=600")
	r.sendHalf(topic, group, "now", "CHECK_IMMUNITY_TIME_IN_SECONDS=0")
	other := r.producer("other", name("P"))
	r.sendHalf(r.topic(), "nobody", "x", "")
	control := r.topic() // is checked 3 times meanwhile
	r.producer("control", "controls")
	r.sendHalf(control, "controls", "x", "")
	r.until("some rounds are over", func() bool { return len(r.transactionsOf(control)) == 0 })
	for _, pending := range r.transactionsOf("") {
		if pending.Checks != 0 || pending.LastCheck != 0 {
			t.Errorf("%+v", pending)
		}
	}
	p := r.producer("p", group)
	if _, m := p.check(t); string(m.Body) != "now" {
		t.Errorf("check of %q", m.Body)
	}
	r.until("one is left", func() bool { return len(r.transactionsOf(topic)) == 1 })
	if got := r.transactionsOf(topic)[0]; got.Checks != 0 || len(other.checks) != 0 {
		t.Errorf("%+v, %d checks of a member of another group", got, len(other.checks))
	}
}

// The producer must wait for the check when the immunity is over, because the check may be on its way.
func TestEndAfterTheImmunity(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Transactions.Timeout = 0 })
	topic, group := r.topic(), name("P")
	old := time.Now().Add(-5 * time.Second).UnixMilli()
	send := func(immunity string) half {
		a := r.send(topic, "x", ext{"a": group, "g": old, "i": string(propertyText("TRAN_MSG=true PGROUP=" + group + " CHECK_IMMUNITY_TIME_IN_SECONDS=" + immunity))})
		_, at, _ := message.ParseOffsetID(a.ext("msgId"))
		return half{group: group, queueOffset: a.ext("queueOffset"), physical: at}
	}
	for _, tt := range []struct {
		immunity string
		check    bool
		code     int32
	}{{"1", false, protocol.IllegalOperation}, {"1", true, protocol.Success}, {"60", false, protocol.Success}, {"x", false, protocol.Success}} {
		if a := r.endTransaction(send(tt.immunity), commit, ext{"fromTransactionCheck": tt.check}); a.Code != tt.code {
			t.Errorf("immunity %s, from check %t: answer %d %q", tt.immunity, tt.check, a.Code, a.Remark)
		}
	}
}

// A shorter interval takes effect at once, not after the longer one.
func TestCheckIntervalIsChanged(t *testing.T) {
	t.Parallel()
	r := start(t, quickChecks, allowingLoss, func(c *broker.Config) { c.Transactions.CheckInterval = time.Hour })
	topic, group := r.topic(), name("P")
	p := r.producer("p", group)
	r.sendHalf(topic, group, "x", "")
	p.check(t)
	r.success(protocol.UpdateBrokerConfig, nil, text("transactionCheckInterval=100")...)
	p.check(t)
}

// A producer gets no more checks than it can answer.
func TestChecksWaitForAnswers(t *testing.T) { virtual.Test(t, testChecksWaitForAnswers) }

func testChecksWaitForAnswers(t *testing.T) {
	r := start(t, quickChecks, func(c *broker.Config) { c.Transactions.CheckInterval = time.Hour }) // a single round
	const all = 1500
	topic, group := r.topic(), name("P")
	p := r.producer("p", group)
	var halves []half
	for range all {
		halves = append(halves, r.sendHalf(topic, group, "x", ""))
	}
	r.until("the first checks came", func() bool { return len(p.checks) >= 1000 })
	time.Sleep(5 * time.Second) // Later scans keep the limit.
	if pending := r.transactionsOf(topic); pending[1000].Checks != 0 || pending[999].Checks != 1 {
		t.Errorf("checks: %d and %d", pending[999].Checks, pending[1000].Checks)
	}
	for _, h := range halves[:all-1000] {
		r.callOneway(protocol.EndTransaction, endExt(h, rollback, ext{"fromTransactionCheck": true}))
	}
	r.until("all are checked", func() bool { return len(p.checks) == all })
}

// Many requests for the same transaction at the same time get the same response, and the message is delivered once. If they
// contradict, one decision wins.
func TestConcurrentEnds(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Store.Flush = store.SyncFlush })
	for round := range 20 {
		topic := r.topic()
		h := r.sendHalf(topic, name("P"), "x", "")
		decisions := []int{commit, commit, commit, commit}
		if round%2 == 1 {
			decisions = []int{commit, rollback, commit, rollback}
		}
		answers := make([]int32, len(decisions))
		var all sync.WaitGroup
		for i, how := range decisions {
			conn := r.dial(nil)
			all.Go(func() {
				resp, err := conn.Call(t.Context(), &remoting.Command{Code: protocol.EndTransaction, Fields: endExt(h, how, nil).fields()})
				if err != nil {
					t.Error(err)
					return
				}
				answers[i] = resp.Code
			})
		}
		all.Wait()
		committed := answers[0] == protocol.Success
		for i, how := range decisions {
			if won := committed == (how == commit); won != (answers[i] == protocol.Success) {
				t.Errorf("decisions %v got answers %v", decisions, answers)
			}
		}
		if want := map[bool]int64{true: 1}[committed]; r.end(topic) != want {
			t.Errorf("%d messages delivered, want %d", r.end(topic), want)
		}
	}
}

// What was answered survives a kill. A pending transaction continues, and can be ended with the offsets from before.
func TestTransactionsSurviveACrash(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), name("P")
	pending, committed, rolledBack := r.sendHalf(topic, group, "pending", ""), r.sendHalf(topic, group, "committed", ""), r.sendHalf(topic, group, "rolled back", "")
	r.endTransaction(committed, commit, nil)
	r.endTransaction(rolledBack, rollback, nil)
	r = r.afterCrash()
	if list := r.transactionsOf(topic); len(list) != 1 || list[0].ID != pending.id {
		t.Errorf("pending: %+v", list)
	}
	for h, how := range map[half]int{committed: commit, rolledBack: commit} {
		if a := r.endTransaction(h, how, nil); a.Code != protocol.SystemError || a.Remark != "the transaction was ended before" {
			t.Errorf("late commit: %d %s", a.Code, a.Remark)
		}
	}
	if a := r.endTransaction(pending, commit, nil); a.Code != protocol.Success {
		t.Errorf("commit: %d %s", a.Code, a.Remark)
	}
	r.readable(topic, 0, 2)
	if got := r.pull(topic, protocol.GroupTools, 0, nil).bodies(); got != "committed pending" {
		t.Errorf("delivered: %s", got)
	}
}

// A sender cannot mark its half message as a copy that replaces another one with the same id.
func TestForgedCopyOfAHalf(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), name("P")
	first := r.sendHalf(topic, group, "first", "UNIQ_KEY=U")
	r.sendHalf(topic, group, "forged", "UNIQ_KEY=U TRANSACTION_CHECK_TIMES=1 TRAN_PREPARED_QUEUE_OFFSET=0")
	r = r.afterCrash()
	if n := len(r.transactionsOf(topic)); n != 2 {
		t.Errorf("%d transactions are pending, want 2", n)
	}
	if a := r.endTransaction(first, commit, nil); a.Code != protocol.Success {
		t.Errorf("commit: %d %s", a.Code, a.Remark)
	}
}

// Transactions of half messages before the offset of CID_RMQ_SYS_TRANS count as ended at the next start. Requests cannot change it.
func TestProgressOfTransactionsBelongsToTheBroker(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, other := r.topic(), r.group()
	for range 3 {
		r.sendHalf(topic, name("P"), "x", "")
	}
	half, group := protocol.TopicTransHalf, protocol.GroupSysTrans
	r.Probe().Offsets.Commit(half, other, 0, 3)
	for _, change := range []struct {
		code int32
		ext  ext
	}{
		{protocol.UpdateConsumerOffset, ext{"consumerGroup": group, "topic": half, "queueId": 0, "commitOffset": 3}},
		{protocol.InvokeBrokerToResetOffset, ext{"group": group, "topic": half, "timestamp": -1, "isForce": true}},
		{protocol.CloneGroupOffset, ext{"srcGroup": other, "destGroup": group, "topic": half, "offline": true}},
	} {
		if a := r.call(change.code, change.ext); a.Code != protocol.NoPermission {
			t.Errorf("request %d: %d %s", change.code, a.Code, a.Remark)
		}
	}
	r.pull(half, group, 0, ext{"sysFlag": protocol.PullCommit, "commitOffset": 3})
	if offset, ok := r.Probe().Offsets.Query(half, group, 0); ok && offset > 0 {
		t.Errorf("the offset is %d", offset)
	}
	r.success(protocol.DeleteSubscriptionGroup, ext{"groupName": group, "cleanOffset": true})
	r.stop()
	again := startWith(t, r.cfg)
	if n := len(again.transactionsOf(topic)); n != 3 {
		t.Errorf("%d transactions are pending after a restart, want 3", n)
	}
}

// Half messages that a Java broker left are taken over: they are checked and can be committed.
func TestTransactionsOfAJavaBroker(t *testing.T) {
	t.Parallel()
	r := start(t, quickChecks, func(c *broker.Config) {
		javaStore(t, c)
		topics := `{"topicConfigTable":{"S_Tx":{"topicName":"S_Tx","readQueueNums":1,"writeQueueNums":1,"perm":6}},"dataVersion":{"counter":1,"timestamp":1}}`
		if err := os.WriteFile(filepath.Join(c.Store.Root, "config", "topics.json"), []byte(topics), 0o644); err != nil {
			t.Fatal(err)
		}
	})
	list := r.transactionsOf("")
	if len(list) != 4 {
		t.Fatalf("%d transactions", len(list))
	}
	h := half{group: list[0].Group, queueOffset: strconv.FormatInt(list[0].QueueOffset, 10), physical: list[0].PhysicalOffset}
	before := r.end(list[0].Topic)
	if a := r.endTransaction(h, commit, ext{"fromTransactionCheck": true}); a.Code != protocol.Success {
		t.Errorf("commit: %d %s", a.Code, a.Remark)
	}
	if got := r.end(list[0].Topic); got != before+1 {
		t.Errorf("%d messages, want %d", got, before+1)
	}
}
