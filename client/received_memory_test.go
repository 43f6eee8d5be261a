// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"runtime"
	"testing"
	"weak"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// pulledRun returns a pull response with the given number of messages, and the messages that are read from it.
func pulledRun(t *testing.T, count int) (response []byte, messages []*Received) {
	t.Helper()
	for offset := range count {
		response = append(response, record(make([]byte, 100), 0, int64(offset))...)
	}
	messages, err := readRecords(response, "b", message.DefaultMaxDecompressed)
	if err != nil || len(messages) != count {
		t.Fatalf("read %d of %d messages: %v", len(messages), count, err)
	}
	return response, messages
}

func TestKeptMessageKeepsNothingElseOfItsPull(t *testing.T) {
	t.Parallel()
	response, messages := pulledRun(t, 64)
	kept := messages[63]
	memory := []weak.Pointer[byte]{weak.Make(&response[0])}
	var others []weak.Pointer[Received]
	for _, m := range messages[:63] {
		others = append(others, weak.Make(m))
		memory = append(memory, weak.Make(&m.Body[0]))
	}
	clear(messages)
	await(t, "the response and the other messages are freed", func() bool {
		runtime.GC()
		return allFreed(memory) && allFreed(others)
	})
	runtime.KeepAlive(kept)
}

func allFreed[T any](pointers []weak.Pointer[T]) bool {
	for _, p := range pointers {
		if p.Value() != nil {
			return false
		}
	}
	return true
}

func TestEachMessageOfAPullHasItsOwnSystemMap(t *testing.T) {
	t.Parallel()
	_, messages := pulledRun(t, patternFrom+3)
	for i, m := range messages {
		if len(m.System) != 2 || m.System["TAGS"] != "A" || m.System["UNIQ_KEY"] != "ID" {
			t.Errorf("message %d has the system properties %v", i, m.System)
		}
		clear(m.System)
	}
}
