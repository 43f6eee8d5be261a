// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pulledRun returns a pull response with the given number of messages, and the messages that are read from it.
func pulledRun(t *testing.T, count, bodyBytes int) (response []byte, messages []*Received) {
	t.Helper()
	for offset := range count {
		response = append(response, record(make([]byte, bodyBytes), 0, int64(offset))...)
	}
	messages, err := readRecords(response, "b", message.DefaultMaxDecompressed)
	if err != nil || len(messages) != count {
		t.Fatalf("read %d of %d messages: %v", len(messages), count, err)
	}
	return response, messages
}

func TestKeptMessageKeepsOnlyItsNeighbours(t *testing.T) {
	t.Parallel()
	// The values are the numbers of messages that share memory, within the documented 16 messages and 32 KiB.
	for bodyBytes, sharing := range map[int]int{100: 16, 10 << 10: 3, 16 << 10: 1, 40 << 10: 1} {
		t.Run(fmt.Sprint(bodyBytes), func(t *testing.T) {
			response, messages := pulledRun(t, 48, bodyBytes)
			kept := messages[sharing]
			memory := []weak.Pointer[byte]{weak.Make(&response[0])}
			var others []weak.Pointer[Received]
			for i, m := range messages {
				if i/sharing != 1 {
					others = append(others, weak.Make(m))
					memory = append(memory, weak.Make(&m.Body[0]))
				}
			}
			clear(messages)
			testrun.Eventually(t, "the response and the other messages are freed", func() bool {
				runtime.GC()
				return allFreed(memory) && allFreed(others)
			})
			runtime.KeepAlive(kept)
		})
	}
}

// The first pull is an ordinary one, and the later ones are large. In each, one handler blocks, and all others overwrite
// their bodies and append to them.
func TestHandlersDoNotAffectTheOtherMessagesOfTheirPull(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const pulls, perPull = 3, 100
		bodyAt := func(offset int64) []byte { return fmt.Appendf(nil, "body %d", offset) }
		s := newScripted(t, "a")
		s.brokers["a"].on(protocol.PullMessage, func(x *remoting.Exchange) {
			var h protocol.PullRequest
			if _ = h.Decode(x.Request.Fields); string(h.Topic) != "T" || h.QueueID != 0 || h.QueueOffset == pulls*perPull {
				return
			}
			var body []byte
			for offset := h.QueueOffset; offset < h.QueueOffset+perPull; offset++ {
				body = append(body, record(bodyAt(offset), 0, offset)...)
			}
			head := &protocol.PullResponse{MaxOffset: pulls * perPull, NextBeginOffset: h.QueueOffset + perPull}
			x.ReplyTo().Send(&remoting.Command{Header: head, Body: body})
		})
		var handled atomic.Int64
		s.consumer(func(_ context.Context, m *Received) error {
			if m.Offset%perPull == 5 {
				time.Sleep(10 * time.Second)
			}
			if !bytes.Equal(m.Body, bodyAt(m.Offset)) {
				t.Errorf("message %d has the body %q", m.Offset, m.Body)
			}
			clear(m.Body)
			clear(append(m.Body, slices.Repeat([]byte("x"), 200)...))
			if m.ID != "ID" || m.Property("x") != "y" {
				t.Errorf("message %d has the properties %q", m.Offset, m.properties)
			}
			handled.Add(1)
			return nil
		}, Dialer(testport.Dialer(t)), RebalanceInterval(time.Minute))
		time.Sleep(5 * time.Second)
		if n := handled.Load(); n != pulls*(perPull-1) {
			t.Errorf("%d messages are handled while %d handlers block, want %d", n, pulls, pulls*(perPull-1))
		}
		testrun.Eventually(t, "the slow handlers return", func() bool { return handled.Load() == pulls*perPull })
	})
}

func allFreed[T any](pointers []weak.Pointer[T]) bool {
	for _, p := range pointers {
		if p.Value() != nil {
			return false
		}
	}
	return true
}
