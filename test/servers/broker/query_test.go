// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (r *running) query(topic, key string, more ext) answer {
	r.Helper()
	e := ext{"topic": topic, "key": key, "maxNum": 32, "beginTimestamp": 0, "endTimestamp": int64(1) << 62}
	maps.Copy(e, more)
	return r.call(protocol.QueryMessage, e)
}

func TestQueryByKey(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, other := r.topic(), r.topic()
	r.send(topic, "one", props("UNIQ_KEY=u1"))
	r.send(topic, "two", ext{"i": "KEYS\x01k1 k2\x02UNIQ_KEY\x01u2\x02"})
	r.send(topic, "three", props("KEYS=k2"))
	r.until("the index has come so far", func() bool { return len(r.query(topic, "k2", nil).records()) == 2 })
	notFound := "can not find message, maybe time range not correct"
	for _, tt := range []struct {
		situation, topic, key string
		more                  ext
		want                  string
	}{
		{"one of two keys", topic, "k1", nil, "0 two"},
		{"a key of two messages", topic, "k2", nil, "0 two three"},
		{"another topic", other, "k1", nil, "22" + notFound},
		{"another case", topic, "K1", nil, "22" + notFound},
		{"both keys at once", topic, "k1 k2", nil, "22" + notFound},
		{"the unique key", topic, "u1", ext{"_UNIQUE_KEY_QUERY": "true"}, "0 one"},
		{"the unique key, asked for as a key", topic, "u1", nil, "0 one"},
		{"a key, asked for as unique", topic, "k1", ext{"_UNIQUE_KEY_QUERY": "true"}, "0 two"},
		{"the newest only", topic, "k2", ext{"maxNum": 1}, "0 three"},
		{"before there was anything", topic, "k2", ext{"endTimestamp": 1000}, "22" + notFound},
	} {
		t.Run(tt.situation, func(t *testing.T) {
			a := r.query(tt.topic, tt.key, tt.more)
			got := fmt.Sprint(a.Code, a.Remark)
			if a.Code == protocol.Success {
				got += " " + a.bodies()
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			if a.ext("indexLastUpdateTimestamp") == "" || a.ext("indexLastUpdatePhyoffset") == "" {
				t.Errorf("answer lacks the index's state: %v", a.Fields)
			}
		})
	}
	if a := r.query(topic, "k1", ext{"endTimestamp": nil}); a.Code != protocol.SystemError {
		t.Errorf("without the end of the range: %d %q", a.Code, a.Remark)
	}
}

func TestQueryAllTopics(t *testing.T) {
	t.Parallel()
	r := start(t)
	one, two := r.topic(), r.topic()
	r.send(one, "one", props("KEYS=k"))
	r.send(two, "two", ext{"i": "KEYS\x01other k\x02"})
	r.send(two, "three", props("KEYS=other"))
	query := func(key string) answer {
		return r.success(protocol.QueryAllTopics, ext{"key": key, "maxNum": 32, "beginTimestamp": 0, "endTimestamp": int64(1) << 62})
	}
	r.until("the index has the last message", func() bool { return len(query("other").records()) == 2 })
	if got := query("k").bodies(); got != "one two" {
		t.Errorf("found %q, want the messages of both topics", got)
	}
	if a := query("nobody"); len(a.Body) != 0 || a.ext("topics") == "0" || a.ext("searched") != a.ext("topics") {
		t.Errorf("a key that no message has: %d bytes, %v", len(a.Body), a.Fields)
	}
}

// Messages that do not fit into one response do not prevent the newest ones from being found.
func TestQueryOfLargeMessages(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	const size = 4_000_000
	for i := range 5 {
		r.send(topic, fmt.Sprint(i, strings.Repeat("b", size)), props("KEYS=k"))
	}
	r.until("the index has the last message", func() bool {
		found := r.query(topic, "k", ext{"maxNum": 1}).records()
		return len(found) == 1 && found[0].Body[0] == '4'
	})
	var got string
	for _, m := range r.query(topic, "k", nil).records() {
		got += string(m.Body[:1])
	}
	if got != "234" {
		t.Errorf("found the messages %q, want the newest three", got)
	}
}

func TestView(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	a := r.send(topic, "seen", props("TAGS=A"))
	_, at, err := message.ParseOffsetID(a.ext("msgId"))
	if err != nil {
		t.Fatal(err)
	}
	v := r.success(protocol.ViewMessageByID, ext{"offset": at, "topic": topic})
	if m := v.records()[0]; string(m.Body) != "seen" || string(m.Topic) != topic || len(v.Fields) != 0 {
		t.Errorf("%q of %s, fields %v", m.Body, m.Topic, v.Fields)
	}
	for _, at := range []int64{1 << 50, -1, at + 1} {
		want := fmt.Sprintf("can not find message by the offset, %d", at)
		if a := r.call(protocol.ViewMessageByID, ext{"offset": at}); a.Code != protocol.SystemError || a.Remark != want {
			t.Errorf("offset %d: %d %q", at, a.Code, a.Remark)
		}
	}
}

func TestQueriesOfARecreatedTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, other := r.topic(), r.topic()
	r.send(other, "before", props("KEYS=k"))
	r.send(topic, "old", ext{"i": "KEYS\x01k old\x02"})
	old := r.first(topic, 0).PhysicalOffset
	r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
	r.send(topic, "new", props("KEYS=k")) // creates the topic
	check := func() {
		t.Helper()
		r.until("the index has the new message", func() bool { return strings.HasSuffix(r.query(topic, "k", nil).bodies(), "new") })
		if got := r.query(topic, "k", nil).bodies(); got != "new" {
			t.Errorf("the topic has %q", got)
		}
		if a := r.query(topic, "old", nil); a.Code != protocol.QueryNotFound {
			t.Errorf("a key of the deleted topic: %d %q", a.Code, a.bodies())
		}
		all := r.success(protocol.QueryAllTopics, ext{"key": "k", "maxNum": 32, "beginTimestamp": 0, "endTimestamp": int64(1) << 62})
		if got := all.bodies(); got != "before new" {
			t.Errorf("all topics have %q", got)
		}
		if a := r.call(protocol.ViewMessageByID, ext{"offset": old}); a.Code != protocol.SystemError {
			t.Errorf("an offset id of the deleted topic: %d %q", a.Code, a.bodies())
		}
	}
	check()
	r.stop()
	r = startWith(t, r.cfg)
	check()
}
