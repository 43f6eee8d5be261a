// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestCheckProperties(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		situation string
		m         Message
		err       string // part of the error, "" for none
	}{
		{"nothing", Message{}, ""},
		{"all of it, with odd characters", Message{
			Tag: "A|b", Keys: []string{"k1", "键"}, ShardingKey: "s p a c e",
			Properties: map[string]string{"имя": "a=b;c 你好", "x": " y "},
		}, ""},
		{"a key with a blank is two keys", Message{Keys: []string{"a b"}}, `key "a b"`},
		{"an empty key", Message{Keys: []string{""}}, `key ""`},
		{"a tag that reads as two", Message{Tag: "A || B"}, `tag "A || B"`},
		{"a tag that filters would trim", Message{Tag: " A"}, `tag " A"`},
		{"a property without a value", Message{Properties: map[string]string{"x": ""}}, `property "x"=""`},
		{"a property without a name", Message{Properties: map[string]string{" ": "v"}}, `property " "="v"`},
		{"a separator in a value", Message{Properties: map[string]string{"x": "a\x02b"}}, `property "x" contains the byte`},
		{"a name of the system", Message{Properties: map[string]string{"UNIQ_KEY": "v"}}, `property name "UNIQ_KEY" is reserved`},
	} {
		t.Run(test.situation, func(t *testing.T) {
			err := checkProperties(&test.m)
			if test.err == "" {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), test.err) {
				t.Errorf("error %v, want one with %q", err, test.err)
			}
		})
	}
}

func TestErrorShortensALongKey(t *testing.T) {
	t.Parallel()
	err := checkProperties(&Message{Keys: []string{strings.Repeat("a b", 10000)}})
	if err == nil || len(err.Error()) > 400 {
		t.Errorf("got %.500v", err)
	}
}

func TestPropertiesRoundTrip(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		situation string
		m         Message
		text      map[string]string // beside UNIQ_KEY
	}{
		{"nothing", Message{}, map[string]string{"WAIT": "true"}},
		{"no wait", Message{NoWait: true}, map[string]string{"WAIT": "false"}},
		{"tag, keys, sharding key, properties", Message{
			Tag: "TagA", Keys: []string{"k1", "k2"}, ShardingKey: "s", Properties: map[string]string{"x": "你好", "y": "1"},
		}, map[string]string{"WAIT": "true", "TAGS": "TagA", "KEYS": "k1 k2", "__SHARDINGKEY": "s", "x": "你好", "y": "1"}},
		{"a delay level", Message{Delivery: Level(3)}, map[string]string{"WAIT": "true", "DELAY": "3"}},
		{"a delivery time", Message{Delivery: At(time.UnixMilli(1796000000123))}, map[string]string{"WAIT": "true", "TIMER_DELIVER_MS": "1796000000123"}},
		{"a delay in seconds", Message{Delivery: After(10 * time.Second)}, map[string]string{"WAIT": "true", "TIMER_DELAY_SEC": "10"}},
		{"a delay in milliseconds", Message{Delivery: After(1500 * time.Millisecond)}, map[string]string{"WAIT": "true", "TIMER_DELAY_MS": "1500"}},
		{"less than a millisecond", Message{Delivery: After(1)}, map[string]string{"WAIT": "true", "TIMER_DELAY_MS": "1"}},
		{"a delay that has passed", Message{Delivery: After(-time.Second)}, map[string]string{"WAIT": "true"}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			text := appendProperties(nil, &test.m, "ID")
			if n := propertyBytes(&test.m); len(text) > n {
				t.Errorf("%d bytes, estimated %d", len(text), n)
			}
			want := map[string]string{"UNIQ_KEY": "ID"}
			maps.Copy(want, test.text)
			if diff := cmp.Diff(want, message.ParseProperties(text)); diff != "" {
				t.Errorf("text (-want +got):\n%s", diff)
			}
			var got Received
			got.setProperties(string(text))
			sent := test.m
			sent.Delivery, sent.NoWait = Delivery{}, false // not part of a copy
			sent.Resend = true
			sent.Body, got.Body = []byte("b"), []byte("b") // keys without a body would be a tombstone
			if diff := cmp.Diff(&sent, got.Message(), cmpopts.EquateEmpty(), cmp.AllowUnexported(Delivery{})); diff != "" || got.ID != "ID" {
				t.Errorf("read back, id %q (-sent +got):\n%s", got.ID, diff)
			}
		})
	}
}

func TestPropertiesOfOtherClients(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		situation string
		text      string
		own, all  map[string]string
	}{
		{"none", "", map[string]string{}, map[string]string{}},
		{"no separator at the end, as 4.9 writes it", "x\x01y\x02TAGS\x01A", map[string]string{"x": "y"}, map[string]string{"x": "y", "TAGS": "A"}},
		{"damaged pieces are left out", "a\x01\x02\x01b\x02c\x02x\x01y\x02", map[string]string{"x": "y"}, map[string]string{"x": "y"}},
		{"the last of several with one name counts", "x\x01y\x02x\x01z\x02", map[string]string{"x": "z"}, map[string]string{"x": "z"}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			var got Received
			got.setProperties(test.text)
			if diff := cmp.Diff(test.own, got.Properties()); diff != "" {
				t.Errorf("the application's (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.all, got.allProperties()); diff != "" {
				t.Errorf("all (-want +got):\n%s", diff)
			}
			for name, value := range test.all {
				if got.Property(name) != value {
					t.Errorf("property %s is %q, want %q", name, got.Property(name), value)
				}
			}
			if got.Tag != test.all["TAGS"] || got.Property("missing") != "" {
				t.Errorf("tag %q, missing property %q", got.Tag, got.Property("missing"))
			}
		})
	}
}
