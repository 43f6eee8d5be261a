// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Each accepted message can be retried 16 times and stored as a dead letter, whatever the size of its properties and body and the
// length of the names, and whatever settings have changed since.
func TestLargestMessagesAreRetried(t *testing.T) {
	t.Parallel()
	longGroup := func() string { // some clients allow more than 120 characters
		g := name("G")
		return g + strings.Repeat("g", protocol.MaxRetryTopicLength-len(protocol.RetryPrefix)-len(g))
	}
	longTopic := func() string { n := name("T"); return n + strings.Repeat("t", protocol.MaxTopicLength-len(n)) }
	const bodyLimit = 4 << 20
	for _, tt := range []struct {
		situation    string
		topic, group string
		property     int // bytes of the value
		batch        bool
		body         int
		meanwhile    func(r *running, topic, group string)
		topicKept    bool // the copies say where the message was sent first
	}{
		{"usual names", name("T"), name("G"), 32_600, false, 1, nil, true},
		{"as large as the broker accepts", name("T"), name("G"), 32_691, false, 1, nil, true},
		{"the longest names", longTopic(), longGroup(), 32_500, false, 1, nil, true},
		{"the longest names, as large as the broker accepts", longTopic(), longGroup(), 32_691, false, 1, nil, false},
		{"an item of a batch, to which the broker adds nothing", name("T"), name("G"), message.MaxProperties - 3, true, 1, nil, false},
		{"the largest body", name("T"), name("G"), 32_600, false, bodyLimit, nil, true},
		{"the topic became read-only, the body limit lower", name("T"), name("G"), 32_600, false, 100_000, func(r *running, topic, _ string) {
			r.set(func(c *Config) { c.Store.MaxMessageBytes = 1000 })
			if err := r.Broker.store.Reconfigure(r.Broker.cfg.Load().Store); err != nil {
				t.Fatal(err)
			}
			r.success(protocol.UpdateAndCreateTopic, topicExt(topic, ext{"perm": protocol.PermRead}))
		}, true},
		{"the topic was deleted", name("T"), name("G"), 32_600, false, 1, func(r *running, topic, _ string) {
			r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
		}, true},
	} {
		t.Run(tt.situation, func(t *testing.T) {
			t.Parallel()
			r := start(t, func(c *Config) {
				c.Send.DelayLevels = strings.TrimSpace(strings.Repeat("0s ", 18))
				c.Store.LogFileBytes = 256 << 20
			})
			body, properties := strings.Repeat("x", tt.body), message.AppendProperty(nil, "p", strings.Repeat("v", tt.property))
			r.success(protocol.UpdateAndCreateTopic, topicExt(tt.topic, nil))
			if tt.property == 32_691 {
				more := message.AppendProperties(nil, map[string]string{"p": strings.Repeat("v", tt.property+1), "UNIQ_KEY": "u"})
				if a := r.trySend(tt.topic, body, ext{"i": string(more)}); a.Code != protocol.MessageIllegal {
					t.Fatalf("one byte more is answered %d", a.Code)
				}
			}
			if tt.batch {
				items := message.AppendBatchItem(nil, message.BatchItem{Body: []byte(body), Properties: properties})
				r.success(protocol.SendBatchMessage, sendExt(tt.topic, ext{"m": true}), items...)
			} else {
				r.send(tt.topic, body, ext{"i": string(message.AppendProperty(properties, "UNIQ_KEY", "u"))})
			}
			m := r.first(tt.topic, 0)
			if tt.meanwhile != nil {
				tt.meanwhile(r, tt.topic, tt.group)
			}
			check := func(m *message.Record, attempt int) {
				t.Helper()
				p := propertiesOf(m)
				if len(p["p"]) != tt.property || string(m.Body) != body || m.ReconsumeTimes != int32(attempt) {
					t.Fatalf("attempt %d in %.20s has %d bytes of property and %d of body", m.ReconsumeTimes, m.Topic, len(p["p"]), len(m.Body))
				}
				if tt.topicKept && p["RETRY_TOPIC"] != tt.topic {
					t.Fatalf("attempt %d comes from %q", attempt, p["RETRY_TOPIC"])
				}
			}
			retry := protocol.RetryTopic(tt.group)
			for attempt := range 16 {
				if a := r.sendBack(&m, tt.group, 0, protocol.CurrentVersion, ext{"failureReason": strings.Repeat("why ", 100)}); a.Code != protocol.Success {
					t.Fatalf("attempt %d: %d %s", attempt, a.Code, a.Remark)
				}
				r.readable(retry, 0, int64(attempt+1))
				m = r.pull(retry, protocol.GroupTools, int64(attempt), nil).records()[0]
				check(&m, attempt+1)
			}
			if a := r.sendBack(&m, tt.group, 0, protocol.CurrentVersion, nil); a.Code != protocol.Success {
				t.Fatalf("dead letter: %d %s", a.Code, a.Remark)
			}
			dead := r.first(protocol.DeadLetterTopic(tt.group), 0)
			check(&dead, 17)
		})
	}
}

// Ordered consumers, and others that cannot reach the broker of a message, send it to the retry topic themselves, with more
// properties than it had.
func TestLargestMessagesThatClientsSendToTheRetryTopic(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *Config) { c.Send.DelayLevels = "0s 0s 0s" })
	for _, dead := range []bool{false, true} {
		g := name("G")
		where := protocol.RetryTopic(g)
		properties := message.AppendProperties(nil, map[string]string{
			"p": strings.Repeat("v", 32_650), "UNIQ_KEY": "u", "RETRY_TOPIC": "orders", "ORIGIN_MESSAGE_ID": strings.Repeat("0", 32), "DELAY": "3",
			"RECONSUME_TIME": "1", "MAX_RECONSUME_TIMES": "16", "MIN_OFFSET": "0", "MAX_OFFSET": "12345", "CONSUME_START_TIME": "1700000000000",
			"CLUSTER": "DefaultCluster", "MSG_REGION": "DefaultRegion", "TRACE_ON": "true",
		})
		more := ext{"i": string(properties), "j": 1}
		if dead {
			more["j"], where = 17, protocol.DeadLetterTopic(g)
		}
		r.send(protocol.RetryTopic(g), "x", more)
		m := r.first(where, 0)
		if p := propertiesOf(&m); len(p["p"]) != 32_650 || p["RETRY_TOPIC"] != "orders" || string(m.Body) != "x" {
			t.Errorf("dead %t: %d bytes of property, from %q, body %q", dead, len(p["p"]), p["RETRY_TOPIC"], m.Body)
		}
	}
}

// What the broker notes about waiting messages cannot be set from outside: messages with a delay, and those that a consumer
// gives back, keep their bodies and arrive, whatever properties they have.
func TestPropertiesCannotHideAMessage(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *Config) { c.Send.DelayLevels = "0s 0s 0s" })
	for _, name := range []string{"__ATTACHED_PROPERTIES", "ATTACHED", "ATTACHED=4"} {
		for _, size := range []string{"4", "1000"} {
			properties := string(message.AppendProperty(nil, name, size)) + "ATTACHED=4\x02"
			topic, group := r.topic(), r.group()
			r.send(topic, "delayed", ext{"i": properties + "DELAY\x011\x02"})
			if m := r.first(topic, 0); string(m.Body) != "delayed" {
				t.Errorf("%s=%s: delayed message arrived as %q", name, size, m.Body)
			}
			sent := r.topic()
			r.success(protocol.SendBatchMessage, sendExt(sent, ext{"m": true}), message.AppendBatchItem(nil, message.BatchItem{
				Body: []byte("given back"), Properties: []byte(properties), // stored as they are
			})...)
			m := r.first(sent, 0)
			if a := r.sendBack(&m, group, 1, protocol.CurrentVersion, nil); a.Code != protocol.Success {
				t.Fatalf("send back: %d %s", a.Code, a.Remark)
			}
			if m := r.first(protocol.RetryTopic(group), 0); string(m.Body) != "given back" {
				t.Errorf("%s=%s: message given back arrived as %q", name, size, m.Body)
			}
		}
	}
}
