// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	transactionTopic  = "transactions"
	transactionGroup  = "e2e_transactions"
	transactionQueues = 4
)

// The broker and the producers are killed between half messages and decisions. Each committed message must be delivered
// exactly once and no other one. When the broker has answered a decision, it is final: producers that then answer a
// check, or decide, in the opposite way must not change it.
func TestKillDuringTransactions(t *testing.T) {
	t.Parallel()
	for _, row := range withCompressed([]killRow{
		{"SYNC_FLUSH", nil},
		{"ASYNC_FLUSH, small files", []string{"flushDiskType=ASYNC_FLUSH", "mappedFileSizeCommitLog=131072", "mappedFileSizeConsumeQueue=400",
			"maxIndexNum=3000", "maxHashSlotNum=500", "checkpointBytes=65536"}},
	}) {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			s := start(t, setup{set: append([]string{"transactionTimeOut=100", "transactionCheckInterval=100", "transactionCheckMax=1000000"}, row.set...)})
			dial(t, s.broker).createTopic(transactionTopic, transactionQueues)
			l := &transactionLedger{t: t, transactions: map[string]*transaction{}}
			for round := range killCount(t, 10) {
				var producers sync.WaitGroup
				killed := make(chan struct{})
				enough := l.count() + 100
				for i := range 4 {
					producers.Go(func() { l.produce(s.broker, fmt.Sprintf("%d-%d", round, i), killed) })
				}
				testrun.Eventually(t, "transactions ended", func() bool { return l.count() >= enough })
				<-time.After(time.Duration(rand.IntN(150)) * time.Millisecond) // at any moment
				s.kill()
				close(killed)
				producers.Wait()
				s.startReady()
				if t.Failed() {
					return
				}
			}
			l.settle(s.broker)
			s.checkCompressed(row)
			l.check(dial(t, s.broker))
		})
	}
}

// transactionLedger records transactions.
type transactionLedger struct {
	t            *testing.T
	mu           sync.Mutex
	ended        int                     // transactions with a final decision
	transactions map[string]*transaction // by body
}

// transaction is a transaction.
type transaction struct {
	commit bool // what the application decided
	stored bool // the half message was acknowledged
	final  bool // the broker has answered the decision
}

func (l *transactionLedger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended
}

// begin records a new transaction with a random decision.
func (l *transactionLedger) begin(body string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transactions[body] = &transaction{commit: rand.IntN(2) == 0}
}

// decision returns the value for END_TRANSACTION: the decision of the application, or the opposite if it is final.
func (l *transactionLedger) decision(body string) int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.transactions[body]
	if d == nil {
		l.t.Errorf("check of a transaction that never began: %.100q", body)
		return 0
	}
	if d.commit != d.final {
		return message.TransactionCommit
	}
	return message.TransactionRollback
}

// answered records the response to a decision.
func (l *transactionLedger) answered(body string, decision, code int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.transactions[body]
	same := d.commit == (decision == message.TransactionCommit)
	switch {
	case code == protocol.Success && !same:
		l.t.Errorf("%s: the broker accepted a decision and later the opposite one", body)
	case code == protocol.Success && !d.final:
		d.final = true
		l.ended++
	}
}

// producer is a connection of the producer group that answers checks.
type producer struct {
	*wire
	ledger *transactionLedger
}

func (l *transactionLedger) connect(addr string) *producer {
	p := &producer{ledger: l}
	var err error
	if p.wire, err = tryDial(l.t, addr, remoting.JSON); err != nil {
		return nil
	}
	heartbeat := protocol.HeartbeatData{
		ClientID: fmt.Sprintf("127.0.0.1@%d", rand.Int64()), ProducerDataSet: []protocol.ProducerData{{GroupName: transactionGroup}}, ConsumerDataSet: []protocol.ConsumerData{},
	}
	if _, err := p.tryCall(request(protocol.HeartBeat, nil, jsonOf(heartbeat))); err != nil {
		return nil
	}
	go p.answerChecks()
	return p
}

func (p *producer) answerChecks() {
	for {
		select {
		case <-p.c.Done():
			return
		case check := <-p.notifications:
			if check.Code != protocol.CheckTransactionState {
				continue
			}
			half, err := message.DecodeAll(check.Body)
			if err != nil || len(half) != 1 {
				p.t.Errorf("check with a body of %d messages: %v", len(half), err)
				return
			}
			h := protocol.EndTransactionHeader{FromTransactionCheck: true}
			for name, field := range map[string]*int64{"tranStateTableOffset": &h.TranStateTableOffset, "commitLogOffset": &h.CommitLogOffset} {
				if _, err := fmt.Sscan(check.Fields.Text(name), field); err != nil {
					p.t.Errorf("check with the %s %q", name, check.Fields.Text(name))
				}
			}
			p.end(string(half[0].Body), h)
		}
	}
}

// end sends a decision.
func (p *producer) end(body string, h protocol.EndTransactionHeader) {
	h.ProducerGroup, h.MsgID, h.TransactionID = transactionGroup, body, body
	if h.CommitOrRollback = p.ledger.decision(body); h.CommitOrRollback == 0 {
		return
	}
	if answer, err := p.tryCall(request(protocol.EndTransaction, h, nil)); err == nil {
		p.ledger.answered(body, h.CommitOrRollback, answer.Code)
	}
}

// produce sends half messages and decisions until the broker is killed. Often it disconnects before a decision.
func (l *transactionLedger) produce(addr, name string, killed <-chan struct{}) {
	p := l.connect(addr)
	for n := 0; p != nil; n++ {
		select {
		case <-killed:
			return
		default:
		}
		body := fmt.Sprintf("%s-%d", name, n)
		l.begin(body)
		m := outgoing{topic: transactionTopic, queue: rand.Int32N(transactionQueues), body: []byte(body), props: properties(true, "TRAN_MSG", "true", "PGROUP", transactionGroup, "UNIQ_KEY", body)}
		half, err := p.trySend(m)
		if p.c.Closed() {
			return // the half message may or may not be stored
		}
		if err != nil {
			continue
		}
		l.mu.Lock()
		l.transactions[body].stored = true
		l.mu.Unlock()
		h := protocol.EndTransactionHeader{TranStateTableOffset: half.offset, CommitLogOffset: half.physical}
		switch rand.IntN(10) {
		case 0: // killed before the decision
			p.close()
			p = l.connect(addr)
		case 1: // killed while it sends the decision
			go p.end(body, h)
			p.close()
			p = l.connect(addr)
		case 2: // the decision is sent by the check only
		case 3:
			p.end(body, h)
			p.end(body, h) // now the opposite decision, if the first one was answered
		default:
			p.end(body, h)
		}
	}
}

// settle answers checks until no transaction is pending.
func (l *transactionLedger) settle(addr string) {
	l.t.Helper()
	p := l.connect(addr)
	if p == nil {
		l.t.Fatal("cannot connect")
	}
	var list protocol.TransactionList
	testrun.Eventually(l.t, "the end of all transactions", func() bool {
		list = protocol.TransactionList{}
		p.decode(p.must(protocol.ListTransactions, protocol.ListTransactionsHeader{}, nil), &list)
		return list.Total == 0
	})
}

// check compares the queues with the record.
func (l *transactionLedger) check(w *wire) {
	l.t.Helper()
	delivered := map[string]int{}
	for queue := range int32(transactionQueues) {
		for _, m := range w.read(transactionTopic, queue) {
			delivered[string(m.Body)]++
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	committed, wrong := 0, []string(nil)
	for body, d := range l.transactions {
		n := delivered[body]
		delete(delivered, body)
		want := d.commit && (d.stored || d.final)
		if want {
			committed++
		}
		if n > 1 || n == 1 && !d.commit || n == 0 && want {
			wrong = append(wrong, fmt.Sprintf("%s: %+v, delivered %d times", body, *d, n))
		}
	}
	if len(wrong) > 0 {
		l.t.Errorf("%d of %d transactions are wrong:\n%s", len(wrong), len(l.transactions), strings.Join(wrong[:min(len(wrong), 20)], "\n"))
	}
	if len(delivered) > 0 {
		l.t.Errorf("messages that were never sent: %v", delivered)
	}
	l.t.Logf("%d transactions, %d committed, %d decisions answered", len(l.transactions), committed, l.ended)
}
