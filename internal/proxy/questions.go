// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"cmp"
	"strconv"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

const (
	answerTimeout = 5 * time.Second
	stackTimeout  = 2 * time.Second // tools must still be waiting then, to show the rest of what is known
	maxQuestions  = 10_000
)

// questions holds the commands that wait for a client's answer. The zero value is empty.
type questions struct {
	mu      sync.Mutex
	last    int64 // nonce
	waiting map[questionKey]question
}

type questionKey struct{ clientID, nonce string }

type question struct {
	done    func(*pb.TelemetryCommand)
	timeout *time.Timer
}

// ask sends a command to a client, whose stream may be nil. It calls done once, with the answer or with nil. done must not block.
func (q *questions) ask(clientID string, out *outbox, timeout time.Duration, done func(*pb.TelemetryCommand), command func(nonce string) *pb.TelemetryCommand) {
	q.mu.Lock()
	q.last++
	key := questionKey{clientID, strconv.FormatInt(q.last, 10)}
	if q.waiting == nil {
		q.waiting = map[questionKey]question{}
	}
	q.waiting[key] = question{done, time.AfterFunc(timeout, func() { q.end(key, nil) })}
	full := len(q.waiting) > maxQuestions
	q.mu.Unlock()
	if full || out == nil || !out.add(command(key.nonce)) {
		q.end(key, nil)
	}
}

// answered passes a command of a client to the question with its nonce, if there is one.
func (q *questions) answered(clientID string, answer *pb.TelemetryCommand) {
	// The Node client answers with the command itself.
	nonce := cmp.Or(answer.GetThreadStackTrace().GetNonce(), answer.GetVerifyMessageResult().GetNonce(), answer.GetVerifyMessageCommand().GetNonce())
	q.end(questionKey{clientID, nonce}, answer)
}

func (q *questions) end(key questionKey, answer *pb.TelemetryCommand) {
	q.mu.Lock()
	waiting, ok := q.waiting[key]
	delete(q.waiting, key)
	q.mu.Unlock()
	if ok {
		waiting.timeout.Stop()
		waiting.done(answer)
	}
}
