// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// items returns the body of a batch of n messages.
func items(n int, props string) []byte {
	var b []byte
	for i := range n {
		b = message.AppendBatchItem(b, message.BatchItem{Body: fmt.Appendf(nil, "item %d", i), Properties: []byte(props)})
	}
	return b
}

// Clients write the properties with a separator at the end (5.x) or without one (4.9). The broker appends its own
// properties. This must not change the client's last property, such as the tag or the delay level.
func TestLastPropertyWithAndWithoutSeparator(t *testing.T) {
	t.Parallel()
	const count = 3
	s := start(t, setup{})
	w := dial(t, s.broker)
	for _, separator := range []bool{true, false} {
		for _, batch := range []bool{false, true} {
			topic := fmt.Sprintf("separator_%v_%v", separator, batch)
			t.Run(topic, func(t *testing.T) {
				w.createTopic(topic, 1)
				props := properties(separator, "KEYS", "k", "color", "red", "TAGS", "TagA")
				if batch {
					w.send(outgoing{topic: topic, body: items(count, props), batch: true})
				} else {
					for range count {
						w.send(outgoing{topic: topic, body: []byte("one"), props: props})
					}
				}
				if got := w.pull(pull{topic: topic, tags: "TagB"}); got.code != protocol.PullRetryImmediately || got.NextBeginOffset != count {
					t.Errorf("pull with another tag: code %d, next offset %d", got.code, got.NextBeginOffset)
				}
				got := w.pull(pull{topic: topic, tags: "TagA"}).messages
				if len(got) != count {
					t.Fatalf("pull with TagA: %d messages, want %d", len(got), count)
				}
				for i := range got {
					m := &got[i]
					for name, want := range map[string]string{"TAGS": "TagA", "color": "red", "KEYS": "k"} {
						if value := property(m, name); value != want {
							t.Errorf("message %d: %s is %q, want %q", i, name, value, want)
						}
					}
				}
			})
		}
		t.Run(fmt.Sprintf("delay_%v", separator), func(t *testing.T) {
			topic := fmt.Sprintf("delay_%v", separator)
			w.createTopic(topic, 1)
			began := time.Now()
			w.send(outgoing{topic: topic, body: []byte("later"), props: properties(separator, "color", "red", "DELAY", "1")})
			got := w.pull(pull{topic: topic, hold: maxWait / 2})
			if len(got.messages) != 1 || string(got.messages[0].Body) != "later" || property(&got.messages[0], "color") != "red" {
				t.Fatalf("code %d, %d messages", got.code, len(got.messages))
			}
			if took := time.Since(began); took < 900*time.Millisecond {
				t.Errorf("delivered after %v, want 1 s", took)
			}
		})
	}
}

// Properties may have 32,767 bytes, including those that the broker adds. With one byte more, the message or its whole
// batch is refused and nothing is stored. Messages after it are readable.
func TestPropertiesSizeLimit(t *testing.T) {
	t.Parallel()
	s := start(t, setup{})
	w := dial(t, s.broker)

	w.createTopic("measure", 1)
	const little = "UNIQ_KEY\x01u\x02p\x01v\x02"
	w.send(outgoing{topic: "measure", body: []byte("b"), props: little})
	added := len(w.read("measure", 0)[0].Properties) - len(little)

	const key = "UNIQ_KEY\x01u\x02p\x01"
	filled := func(size int, with string) string {
		text := key + strings.Repeat(with, (size-len(key)-1)/len(with))
		return text + strings.Repeat("x", size-len(text)-1) + "\x02"
	}
	for _, row := range []struct {
		name  string
		with  string
		size  int // stored
		batch bool
		valid bool
	}{
		{"at the limit", "x", message.MaxProperties, false, true},
		{"one byte above the limit", "x", message.MaxProperties + 1, false, false},
		{"characters of three bytes, at the limit", "鍵", message.MaxProperties, false, true},
		{"characters of three bytes, one byte above the limit", "鍵", message.MaxProperties + 1, false, false},
		{"characters of four bytes, twice the limit", "\U0001F511", 2 * message.MaxProperties, false, false},
		{"third of a batch, at the limit", "鍵", message.MaxProperties, true, true},
		{"third of a batch, one byte above the limit", "鍵", message.MaxProperties + 1, true, false},
		{"five thousand keys", "key1 key2 key3 key4 key5 key6 key7 key8 key9 key0 ", 40_000, false, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			topic := strings.NewReplacer(" ", "_", ",", "").Replace("limit " + row.name)
			w.createTopic(topic, 1)
			m, stores := outgoing{topic: topic, body: []byte("big"), batch: row.batch}, int64(1)
			if row.batch {
				m.body = append(items(2, "a\x01b\x02"), batchItem(filled(row.size, row.with))...)
				stores = 3
			} else {
				m.props = filled(row.size-added, row.with)
			}
			_, err := w.trySend(m)
			want := int64(0)
			if row.valid {
				want = stores
			} else if protocol.CodeOf(err) != protocol.MessageIllegal {
				t.Errorf("error %v, want code 13", err)
			}
			if row.valid && err != nil {
				t.Errorf("refused: %v", err)
			}
			if n := w.maxOffset(topic, 0); n != want {
				t.Errorf("%d messages stored, want %d", n, want)
			}
			next := w.send(outgoing{topic: topic, body: []byte("next")})
			got := w.read(topic, 0)
			if next.offset != want || int64(len(got)) != want+1 || string(got[want].Body) != "next" {
				t.Fatalf("the next message has offset %d, and the queue has %d messages", next.offset, len(got))
			}
			if row.valid {
				if stored := got[want-1].Properties; !row.batch && len(stored) != message.MaxProperties {
					t.Errorf("%d bytes of properties stored", len(stored))
				} else if p := property(&got[want-1], "p"); !strings.HasPrefix(p, row.with) {
					t.Errorf("the stored property is %.40q", p)
				}
			}
		})
	}
}

// batchItem returns one message of a batch. The properties may be longer than allowed.
func batchItem(props string) []byte {
	b := message.AppendBatchItem(nil, message.BatchItem{Body: []byte("big")})
	b = b[:len(b)-2]
	size := len(b) + 2 + len(props)
	b[0], b[1], b[2], b[3] = byte(size>>24), byte(size>>16), byte(size>>8), byte(size)
	b = append(b, byte(len(props)>>8), byte(len(props)))
	return append(b, props...)
}
