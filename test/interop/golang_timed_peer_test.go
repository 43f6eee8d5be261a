// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

func (g goPeer) options(group string) []producer.Option {
	return []producer.Option{
		producer.WithNsResolver(primitive.NewPassthroughResolver(strings.Split(g.ns, ";"))), producer.WithGroupName(group),
		producer.WithInstanceName(fmt.Sprint(time.Now().UnixNano())), producer.WithSendMsgTimeout(10 * time.Second), producer.WithRetry(0),
	}
}

// transactionsV2 does what Transactions.java does. Its listener cannot throw: a panic ends this client.
func (g goPeer) transactionsV2(words []string) error {
	topic, group := words[0], words[1]
	p, err := rocketmq.NewTransactionProducer(&listenerV2{heir: words[2] == "heir", checks: map[string]int{}}, g.options(group)...)
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	message := func(body, answers string) *primitive.Message {
		m := primitive.NewMessage(topic, []byte(body)).WithKeys([]string{body}).WithTag("Tag")
		m.WithProperty("answers", answers)
		return m
	}
	// The client sends its first heartbeat after a second, to the brokers that it has used, and the next one after 30 s.
	if _, err := p.SendMessageInTransaction(context.Background(), message("heartbeat", "rollback")); err != nil {
		return err
	}
	report("ready")
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		body, answers, _ := strings.Cut(lines.Text(), " ")
		m := message(body, answers)
		go func() {
			r, err := p.SendMessageInTransaction(context.Background(), m)
			if err != nil || r.Status != primitive.SendOK {
				report("failed %s %v %v", body, r, err)
				return
			}
			report("ended %s SEND_OK", body)
		}()
	}
	return p.Shutdown()
}

type listenerV2 struct {
	heir   bool
	mu     sync.Mutex
	checks map[string]int
}

func (l *listenerV2) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	report("half %s", m.Body)
	first, _, _ := strings.Cut(m.GetProperty("answers"), ",")
	return answerV2(string(m.Body), first)
}

func (l *listenerV2) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	answers := strings.Split(m.GetProperty("answers"), ",")
	l.mu.Lock()
	l.checks[string(m.Body)]++
	check := l.checks[string(m.Body)]
	l.mu.Unlock()
	if l.heir {
		check = len(answers)
	}
	report("checked %s", m.Body)
	return answerV2(string(m.Body), answers[min(check, len(answers)-1)])
}

func answerV2(body, word string) primitive.LocalTransactionState {
	switch word {
	case "commit":
		report("acked %s", body)
		return primitive.CommitMessageState
	case "rollback":
		return primitive.RollbackMessageState
	case "late-commit":
		time.Sleep(6 * time.Second)
		return primitive.CommitMessageState
	case "late-rollback":
		time.Sleep(6 * time.Second)
		return primitive.RollbackMessageState
	case "hang":
		select {}
	case "die":
		os.Exit(1)
	}
	return primitive.UnknowState
}

// timedV2 does what Timed.java does, without recall. This client has no methods for times, so users set the properties.
func (g goPeer) timedV2(words []string) error {
	p, err := rocketmq.NewProducer(g.options("timed")...)
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	report("ready")
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		parts := strings.Fields(lines.Text())
		body, kind := parts[0], parts[1]
		value, err := strconv.ParseInt(parts[2], 10, 64)
		if err != nil {
			return err
		}
		m := primitive.NewMessage(words[0], []byte(body)).WithKeys([]string{body}).WithTag("Tag")
		now := time.Now().UnixMilli()
		due := now + value
		switch kind {
		case "level":
			m.WithDelayTimeLevel(int(value))
			due = now + value*1000 // the test sets level 1 to 1 s and level 2 to 2 s
		case "seconds":
			m.WithProperty("TIMER_DELAY_SEC", parts[2])
			due = now + value*1000
		case "ms":
			m.WithProperty("TIMER_DELAY_MS", parts[2])
		default:
			m.WithProperty("TIMER_DELIVER_MS", strconv.FormatInt(due, 10))
		}
		report("due %s %d", body, due)
		if _, err := p.SendSync(context.Background(), m); err != nil {
			return err
		}
		report("acked %s", body)
	}
	return p.Shutdown()
}
