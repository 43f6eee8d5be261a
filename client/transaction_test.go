// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func neverAsked(context.Context, *Received) (bool, error) { return false, ErrUndecided }

// ends returns the decoded END_TRANSACTION requests of a broker.
func (s *scriptedServer) ends(t *testing.T) []protocol.EndTransactionHeader {
	t.Helper()
	var all []protocol.EndTransactionHeader
	for _, x := range s.requests(protocol.EndTransaction) {
		var h protocol.EndTransactionHeader
		if err := header.Decode(x.Request.Fields, &h); err != nil {
			t.Fatal(err)
		}
		all = append(all, h)
	}
	return all
}

func TestSendInTransaction(t *testing.T) {
	t.Parallel()
	failed := errors.New("out of stock")
	for _, test := range []struct {
		situation string
		local     error
		half, end func(*remoting.Exchange) // nil: success
		code      Code
		cause     error
		outcomes  []int32 // of the requests to end the transaction
		skipped   bool    // the local transaction does not run
	}{
		{situation: "committed", outcomes: []int32{message.TransactionCommit}},
		{situation: "rolled back", local: failed, code: CodeClient, cause: failed, outcomes: []int32{message.TransactionRollback}},
		{situation: "outcome unknown", local: ErrUndecided, code: CodeClient, cause: ErrUndecided},
		{situation: "the half message is refused", half: code(protocol.MessageIllegal), code: CodeMessageIllegal, skipped: true},
		{situation: "the half message may be stored", half: hangUp, code: CodeConnect, skipped: true},
		{situation: "the half message is not on disk", half: stored(protocol.FlushDiskTimeout), code: Code(protocol.FlushDiskTimeout),
			outcomes: []int32{message.TransactionRollback}, skipped: true},
		{situation: "the broker refuses the commit", end: code(protocol.SystemError), code: CodeSystemError, outcomes: []int32{message.TransactionCommit}},
		{situation: "the broker waits for the check", end: code(protocol.IllegalOperation), outcomes: []int32{message.TransactionCommit}},
		{situation: "no response to the commit", end: hangUp, outcomes: []int32{message.TransactionCommit}},
		{situation: "the broker is busy, then commits", end: once(code(protocol.SystemBusy), code(protocol.Success)),
			outcomes: []int32{message.TransactionCommit, message.TransactionCommit}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			s := newScripted(t, "a")
			s.all(protocol.SendMessageV2, test.half)
			s.all(protocol.EndTransaction, test.end)
			p := s.producer(ProducerGroup("PG"), CheckTransaction(neverAsked))
			ran := false
			r, err := p.SendInTransaction(t.Context(), hello(), func(context.Context) error { ran = true; return test.local })
			if CodeOf(err) != test.code || test.cause != nil && !errors.Is(err, test.cause) || ran == test.skipped {
				t.Errorf("error %v, local transaction ran: %v", err, ran)
			}
			var outcomes []int32
			for _, h := range s.brokers["a"].ends(t) {
				outcomes = append(outcomes, h.CommitOrRollback)
				if h.ProducerGroup != "PG" || h.TranStateTableOffset != 7 || h.CommitLogOffset != 1 || h.MsgID != r.ID || h.FromTransactionCheck {
					t.Errorf("END_TRANSACTION has %+v", h)
				}
			}
			if len(outcomes) != len(test.outcomes) || len(outcomes) > 0 && outcomes[0] != test.outcomes[0] {
				t.Errorf("outcomes %d, want %d", outcomes, test.outcomes)
			}
			halves := s.brokers["a"].requests(protocol.SendMessageV2)
			var h protocol.SendRequest
			if err := h.DecodeV2(halves[0].Request.Fields); err != nil {
				t.Fatal(err)
			}
			properties := message.ParseProperties(h.Properties)
			if len(halves) != 1 || h.SysFlag != message.TransactionPrepared || properties["TRAN_MSG"] != "true" || properties["PGROUP"] != "PG" {
				t.Errorf("%d half messages, flags %#x, properties %v", len(halves), h.SysFlag, properties)
			}
		})
	}
}

// The scripted broker answers like one that ignores the delay of a half message.
func TestTransactionIsRolledBackIfItsDelayWouldBeLost(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a")
	m := hello()
	m.Delivery = After(time.Hour)
	local := func(context.Context) error { t.Error("the local transaction runs"); return nil }
	_, err := s.producer(CheckTransaction(neverAsked)).SendInTransaction(t.Context(), m, local)
	if err == nil || !strings.Contains(err.Error(), "cannot be delayed") {
		t.Errorf("error %v", err)
	}
	if n := len(s.brokers["a"].ends(t)); n != 1 {
		t.Errorf("%d requests end the transaction", n)
	}
}

func TestInvalidTransactions(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a")
	local := func(context.Context) error { t.Error("the local transaction runs"); return nil }
	withCheck := []ProducerOption{CheckTransaction(neverAsked)}
	for _, test := range []struct {
		want    string
		options []ProducerOption
		m       *Message
		local   func(context.Context) error
	}{
		{"set one with CheckTransaction", nil, hello(), local},
		{"no message", withCheck, nil, local},
		{"no local transaction", withCheck, hello(), nil},
	} {
		_, err := s.producer(test.options...).SendInTransaction(t.Context(), test.m, test.local)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("error %v, want %s", err, test.want)
		}
	}
	if tried := s.tried(); len(tried) > 0 {
		t.Errorf("messages were sent to %v", tried)
	}
}

// While the local transaction runs, another process takes over the broker: the commit goes there.
func TestTransactionEndsAtNewMaster(t *testing.T) {
	t.Parallel()
	s, after := newScripted(t, "a"), newScripted(t, "a")
	p := s.producer(CheckTransaction(neverAsked))
	_, err := p.SendInTransaction(t.Context(), hello(), func(context.Context) error {
		s.all(protocol.EndTransaction, code(protocol.SlaveNotAvailable))
		s.ns.on(protocol.GetRouteInfoByTopic, after.route)
		return nil
	})
	if ends := after.brokers["a"].ends(t); err != nil || len(ends) != 1 || ends[0].CommitOrRollback != message.TransactionCommit {
		t.Errorf("error %v, the new master got %+v", err, ends)
	}
}

// asker is a broker that has half messages of group PG.
type asker struct {
	*scriptedServer
	t *testing.T
}

// newAsker returns a broker that is known to the name server, but by no topic in use.
func newAsker(t *testing.T) (*scripted, asker) {
	s := newScripted(t, "a")
	b := asker{s.brokers["a"], t}
	s.ns.on(protocol.GetBrokerClusterInfo, func(x *remoting.Exchange) {
		info := protocol.ClusterInfo{BrokerAddrTable: map[string]*protocol.BrokerData{
			"a": {BrokerName: "a", Cluster: "C", BrokerAddrs: map[int64]string{protocol.MasterID: b.addr}},
		}}
		x.ReplyTo().Send(&remoting.Command{Body: javajson.Append(nil, &info, javajson.Standard)})
	})
	return s, b
}

// ask sends a transaction check through the connection of the first heartbeat.
func (b asker) ask(id string, offset int64) {
	b.t.Helper()
	testrun.Eventually(b.t, "the producer sends a heartbeat", func() bool { return len(b.requests(protocol.HeartBeat)) > 0 })
	host := netip.MustParseAddrPort("127.0.0.1:1")
	body := message.AppendRecord(nil, &message.Record{
		Topic: []byte("T"), Body: []byte("hello"), QueueOffset: offset, BornHost: host, StoreHost: host,
		Properties: message.AppendProperty(nil, message.PropUniqueKey, id),
	})
	err := b.requests(protocol.HeartBeat)[0].Conn.Oneway(&remoting.Command{Code: protocol.CheckTransactionState, Body: body, Header: header.Of(
		&protocol.CheckTransactionHeader{Topic: "T", TranStateTableOffset: offset, CommitLogOffset: 100 + offset, MsgID: id, TransactionID: id})})
	if err != nil {
		b.t.Fatal(err)
	}
}

// outcome waits for the answer to a check.
func (b asker) outcome(id string) (outcome int32) {
	b.t.Helper()
	testrun.Eventually(b.t, "the check of "+id+" is answered", func() bool {
		for _, h := range b.ends(b.t) {
			if h.MsgID == id {
				if outcome = h.CommitOrRollback; !h.FromTransactionCheck || h.CommitLogOffset != 100+h.TranStateTableOffset || h.ProducerGroup != "PG" {
					b.t.Errorf("%s: the answer has %+v", id, h)
				}
				return true
			}
		}
		return false
	})
	return outcome
}

// A producer that was just started, and has sent nothing, decides the transactions of its
// predecessor. Checks that panic, fail or hang prevent no others.
func TestTransactionChecks(t *testing.T) {
	t.Parallel()
	s, b := newAsker(t)
	hang := make(chan struct{})
	var log safeLog
	s.producer(ProducerGroup("PG"), Logger(slog.New(slog.NewTextHandler(&log, nil))),
		CheckTransaction(func(_ context.Context, m *Received) (bool, error) {
			if m.Topic != "T" || string(m.Body) != "hello" {
				t.Errorf("asked for %+v", m)
			}
			switch m.ID {
			case "panic":
				panic("on purpose")
			case "error":
				return true, errors.New("database is down")
			case "hang":
				<-hang
			}
			return m.ID == "committed", nil
		}))
	t.Cleanup(func() { close(hang) }) // runs before the producer is closed
	for i, test := range []struct {
		id   string
		want int32
	}{
		{"committed", message.TransactionCommit}, {"rolled back", message.TransactionRollback}, {"panic", 0}, {"error", 0},
	} {
		b.ask("hang", 50)
		b.ask(test.id, int64(i))
		if got := b.outcome(test.id); got != test.want {
			t.Errorf("%s: outcome %d, want %d", test.id, got, test.want)
		}
	}
	for _, text := range []string{"transaction check panicked", "database is down"} {
		if !strings.Contains(log.String(), text) {
			t.Errorf("the log does not contain %q: %s", text, log.String())
		}
	}
}

// A function that ignores the end of its context does not prevent Close.
func TestCloseDuringTransactionCheck(t *testing.T) {
	t.Parallel()
	s, b := newAsker(t)
	hang, called := make(chan struct{}), make(chan struct{})
	p := s.producer(ProducerGroup("PG"), SendTimeout(50*time.Millisecond), CheckTransaction(func(context.Context, *Received) (bool, error) {
		close(called)
		<-hang
		return true, nil
	}))
	b.ask("m", 1)
	<-called
	_ = p.Close()
	close(hang)
	testrun.Eventually(t, "the function has returned", func() bool {
		p.checks.mu.Lock()
		defer p.checks.mu.Unlock()
		return p.checks.running == 0
	})
}

// A transaction that still runs in this process is not looked up: it would seem to have failed.
func TestTransactionCheckDuringLocalTransaction(t *testing.T) {
	t.Parallel()
	s, b := newAsker(t)
	var asked atomic.Int32
	p := s.producer(ProducerGroup("PG"), CheckTransaction(func(context.Context, *Received) (bool, error) { asked.Add(1); return false, nil }))
	_, err := p.SendInTransaction(t.Context(), hello(), func(context.Context) error {
		var h protocol.SendRequest
		if err := h.DecodeV2(b.requests(protocol.SendMessageV2)[0].Request.Fields); err != nil {
			return err
		}
		id := message.ParseProperties(h.Properties)[message.PropUniqueKey]
		b.ask(id, 7)
		if got := b.outcome(id); got != 0 {
			t.Errorf("outcome %d while the transaction runs", got)
		}
		return nil
	})
	if err != nil || asked.Load() != 0 {
		t.Errorf("error %v, looked up %d times", err, asked.Load())
	}
}

func TestRecall(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a", "b")
	handle := protocol.RecallHandle{Topic: "T", Broker: "b", DeliverAt: 1, ID: "id"}
	p := s.producer()
	if err := p.Recall(t.Context(), handle.String()); err != nil {
		t.Error(err)
	}
	s.all(protocol.RecallMessage, code(protocol.IllegalOperation))
	if err := p.Recall(t.Context(), handle.String()); CodeOf(err) != CodeIllegalOperation {
		t.Errorf("too late: %v", err)
	}
	if err := p.Recall(t.Context(), "rubbish"); CodeOf(err) != CodeClient {
		t.Errorf("no handle: %v", err)
	}
	got := s.brokers["b"].requests(protocol.RecallMessage)
	if len(got) != 2 || len(s.brokers["a"].requests(protocol.RecallMessage)) > 0 || got[0].Request.Fields.Text("recallHandle") != handle.String() || got[0].Request.Fields.Text("topic") != "T" {
		t.Errorf("broker b got %d requests", len(got))
	}
}

// safeLog is a log that a test reads while it is written.
type safeLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *safeLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *safeLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Without the option Logger, panics of the application are in the default log. With it, they are only there.
func TestPanicsAreLoggedByDefault(t *testing.T) {
	writer, flags, before := log.Writer(), log.Flags(), slog.Default()
	defer func() {
		slog.SetDefault(before)
		log.SetOutput(writer)
		log.SetFlags(flags)
	}()
	var standard, own safeLog
	slog.SetDefault(slog.New(slog.NewTextHandler(&standard, nil)))
	for _, options := range [][]Option{nil, {Logger(slog.New(slog.NewTextHandler(&own, nil)))}} {
		p, c := defaultProducer(), defaultConsumer()
		for _, o := range options {
			o.applyProducer(&p)
			o.applyConsumer(&c)
		}
		p.check = func(context.Context, *Received) (bool, error) { panic("on purpose") }
		if outcome := newChecks(&p).decide(&Received{ID: "m"}); outcome != 0 {
			t.Errorf("transaction check: outcome %d", outcome)
		}
		consumer := Consumer{cfg: c, s: &session{cfg: c.cluster}}
		handler := &subscription{rates: new(rates), handler: func(context.Context, []*Received) error { panic("on purpose") }}
		if err := consumer.call(t.Context(), new(handlerCall), handler, []*Received{{ID: "m"}}); !errors.Is(err, errPanic) {
			t.Errorf("handler: %v", err)
		}
	}
	for name, text := range map[string]string{"default": standard.String(), "own": own.String()} {
		if strings.Count(text, "level=ERROR") != 2 || !strings.Contains(text, "transaction check panicked") || !strings.Contains(text, "handler panicked") {
			t.Errorf("%s log: %s", name, text)
		}
	}
}
