// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestConsumerRefusesIDThatIsNotUTF8(t *testing.T) {
	t.Parallel()
	const gbk = "\xcf\xfb\xcf\xa2"
	servers := NameServers("127.0.0.1:1")
	for name, option := range map[string]Option{"Instance": Instance(gbk), "Unit": Unit(gbk), "ClientIP": ClientIP(gbk)} {
		_, err := NewConsumer("g", servers, option, Subscribe("t", Filter{}, func(context.Context, *Received) error { return nil }))
		if err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), "UTF-8") {
			t.Errorf("%s: %v", name, err)
		}
	}
	p, err := NewProducer(servers, Instance(gbk))
	if err != nil {
		t.Fatalf("a producer works with such an id: %v", err)
	}
	_ = p.Close()
}

func TestChangedBodyLeavesPropertiesAlone(t *testing.T) {
	t.Parallel()
	for _, want := range []string{"KEYS\x01k", ""} {
		m := copyMessage(message.Record{Body: []byte("body"), Properties: []byte(want)}, "T", "b")
		body, properties := m.Body, m.properties
		clear(body[:cap(body)])
		if body = append(body, "more"...); properties != want || len(body) != 8 {
			t.Errorf("properties %q, body %q", properties, body)
		}
	}
}

func TestOnlySpacesSeparateKeys(t *testing.T) {
	t.Parallel()
	keys := []string{"a\n\tb", "c\u3000d"}
	if got := NewReceived(&Message{Keys: keys}).Message().Keys; !slices.Equal(got, keys) {
		t.Errorf("keys %q, want %q", got, keys)
	}
}
