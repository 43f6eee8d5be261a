// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package text_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/goddard-mq/goddard/internal/testcluster/testproto"
	"github.com/goddard-mq/goddard/internal/text/bodyview"
)

func TestIndentChangesOnlyWhiteSpace(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		` {"z":9007199254740993,"a":1.10,"a":"\u00e9"}`: "{\n  \"z\": 9007199254740993,\n  \"a\": 1.10,\n  \"a\": \"\\u00e9\"\n}",
		"[\"\xff\"]": "",
		"12":         "",
		"{} {}":      "",
		strings.Repeat("[", 50) + strings.Repeat("]", 50): "",
	} {
		if got := bodyview.Indent([]byte(body), 1000); got != want {
			t.Errorf("%q: got %q, want %q", body, got, want)
		}
	}
}

func TestTokens(t *testing.T) {
	t.Parallel()
	var got []bodyview.Token
	for token := range bodyview.Tokens(`{"a\":": ["1\\", -1.5e+3, false]}`) {
		if token != bodyview.Punctuation {
			got = append(got, token)
		}
	}
	if !slices.Equal(got, []bodyview.Token{bodyview.Key, bodyview.String, bodyview.Number, bodyview.Literal}) {
		t.Errorf("tokens: %v", got)
	}
}

func decode(set []byte, name, body string) (bodyview.Decoded, error) {
	schema, err := bodyview.ParseSchema(set)
	if err != nil {
		return bodyview.Decoded{}, err
	}
	decoder, err := schema.Decoder(name)
	if err != nil {
		return bodyview.Decoded{}, err
	}
	return decoder.Decode([]byte(body), 2000)
}

// nested returns orders that contain each other through google.protobuf.Any.
func nested(levels int) string {
	var order []byte
	for range levels {
		order = protowire.AppendBytes([]byte{0x1a}, protowire.AppendBytes([]byte("\x0a\x0b/shop.Order\x12"), order))
	}
	return string(order)
}

func TestProtobuf(t *testing.T) {
	t.Parallel()
	changed := func(from, to string) []byte {
		return testproto.DescriptorSet(t, strings.ReplaceAll(testproto.Shop, from, to))
	}
	shop := testproto.DescriptorSet(t, testproto.Shop)
	long := strings.Repeat("x", 40_000)
	for _, c := range []struct {
		set              []byte
		name, body, want string
	}{
		{shop, "shop.Order", testproto.Order, testproto.OrderJSON + ", 0 unknown"},
		{shop, "shop.Order", "\x78\x01", "{}, 2 unknown"},
		{shop, "shop.Order", nested(1), `{"extra":{"@type":"/shop.Order"}}`},
		{shop, "shop.Order", nested(60), "more than 100 levels"},
		{shop, "shop.Order", "\x12\x05a", "cannot be decoded as shop.Order"},
		{shop, "shop.Order", long, "at most 2000"},
		{shop, "Order", "", "choose one of google.protobuf.Any, shop.Order"},
		{shop, "", "", "several message types"},
		{testproto.DescriptorSet(t, `file { name: "a" message_type { name: "Only" } }`), "", "", "{}, 0 unknown"},
		{nil, "", "", "no message types"},
		{[]byte(`syntax = "proto3";`), "", "", "not a descriptor set"},
		{changed(`dependency: "any`, `dependency: "other`), "", "", "incomplete"},
		{changed("Order", long), "", "", "more than 512 bytes"},
		{changed("PAID", long), "shop.Order", testproto.Order, "too large"},
		{changed("Any", "Timestamp"), "shop.Order", nested(1), "unusable type"},
	} {
		d, err := decode(c.set, c.name, c.body)
		if got := fmt.Sprintf("%s, %d unknown, %v", d.JSON, d.UnknownBytes, err); !strings.Contains(got, c.want) {
			t.Errorf("got %.300s, want %s", got, c.want)
		}
	}
}

func FuzzBodies(f *testing.F) {
	for _, body := range []string{testproto.Order, testproto.OrderJSON, nested(2), "\x08\x01\x12\x01\xff", `["\`} {
		f.Add(testproto.DescriptorSet(f, testproto.Shop), body)
	}
	f.Fuzz(func(t *testing.T, set []byte, body string) {
		if d, err := decode(set, "shop.Order", body); err == nil && !json.Valid(d.JSON) {
			t.Errorf("not JSON: %q", d.JSON)
		}
		if text := bodyview.Indent([]byte(body), 200); len(text) > 200 {
			t.Errorf("too long: %q", text)
		}
		var joined strings.Builder
		for _, part := range bodyview.Tokens(body) {
			joined.WriteString(part)
		}
		if joined.String() != body {
			t.Errorf("the tokens are %q", &joined)
		}
	})
}
