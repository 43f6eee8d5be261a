// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestRecallHandle(t *testing.T) {
	t.Parallel()
	h := RecallHandle{Topic: "orders", Broker: "broker-a", DeliverAt: 1_700_000_000_001, ID: "7F0000010EBB18B4AAC216E8B7B10000"}
	text := encoded("v1 orders broker-a 1700000000001 7F0000010EBB18B4AAC216E8B7B10000")
	if h.String() != text {
		t.Errorf("text %s, want %s", h, text)
	}
	for _, text := range []string{text, strings.TrimRight(text, "=")} {
		if got, err := ParseRecallHandle(text); err != nil || got != h {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{
		"", "rubbish", "v1 orders broker-a 1 id", encoded(""), encoded("v2 orders broker-a 1 id"), encoded("v1 orders broker-a soon id"),
		encoded("v1 orders broker-a 1"), encoded("v1 orders broker-a 1 id more"), encoded("v1  broker-a 1 id"),
	} {
		if h, err := ParseRecallHandle(text); err == nil {
			t.Errorf("%q is accepted: %+v", text, h)
		}
	}
}

func encoded(text string) string { return base64.URLEncoding.EncodeToString([]byte(text)) }

func FuzzParseRecallHandle(f *testing.F) {
	f.Add(RecallHandle{Topic: "t", Broker: "b", DeliverAt: 1, ID: "i"}.String())
	f.Fuzz(func(t *testing.T, text string) {
		h, err := ParseRecallHandle(text)
		if err != nil {
			return
		}
		if again, err := ParseRecallHandle(h.String()); err != nil || again != h {
			t.Errorf("%+v becomes %+v, %v", h, again, err)
		}
	})
}
