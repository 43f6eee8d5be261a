// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagefile

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

type props = map[string]string

var forms = []struct {
	name, line string
	want       Message
}{
	{"only a body", `{"body":"hi"}`, Message{Queue: -1, Properties: props{}, Body: []byte("hi")}},
	{"an export",
		`{"topic":"t","broker":"b","queue":2,"offset":7,"id":"ID","offsetId":"O","tag":"A","keys":["k","l"],"properties":{"p":"1"},"system":{"TTL":"5"},"flag":-3,` +
			`"decoded":{"n":1},"decodeError":"e",` +
			`"bornAt":"2026-01-31T08:00:00.123Z","storedAt":"2026-01-31T08:00:01.000Z","bornHost":"127.0.0.1:1","bodyBase64":"/wA="}`,
		Message{Topic: "t", Broker: "b", Queue: 2, Flag: -3, Stored: time.Date(2026, 1, 31, 8, 0, 1, 0, time.UTC), Born: time.Date(2026, 1, 31, 8, 0, 0, 123e6, time.UTC), Body: []byte{255, 0},
			Properties: props{"UNIQ_KEY": "ID", "TAGS": "A", "KEYS": "k l", "p": "1", "TTL": "5"}}},
	{"a dead letter of the command", `{"topic":"%DLQ%g","broker":"b","queue":0,"attempts":3,"originalTopic":"t","originalId":"O","reason":"r","body":"x"}`,
		Message{Topic: "t", Queue: -1, Properties: props{}, Body: []byte("x")}},
	{"a dead letter of the console, whose tag was removed and whose keys were changed",
		`{"id":"ID","topic":"t","place":"b:0@1","stored":"2026-01-31T08:00:00Z","reason":"","tag":"","keys":"k m","properties":{"TAGS":"A","KEYS":"k l"},"bodyBase64":"1tA","bodyGbk":"中"}`,
		Message{Topic: "t", Queue: -1, Properties: props{"UNIQ_KEY": "ID", "KEYS": "k m"}, Body: []byte{0xd6, 0xd0}}},
	{"numbers, booleans and gaps", `{"body":12.50,"bodyBase64":null,"tag":null,"queue":1.0,"keys":[4711,null],"shardingKey":7,"properties":{"n":9007199254740993,"b":true,"e":""}}`,
		Message{Queue: 1, Properties: props{"KEYS": "4711", "__SHARDINGKEY": "7", "n": "9007199254740993", "b": "true"}, Body: []byte("12.50")}},
	{"a tag that is not UTF-8", `{"tag":"\ufffd","propertiesBase64":"VEFHUwH_Ag","body":"\ud83d\ude00"}`,
		Message{Queue: -1, Properties: props{"TAGS": "\xff"}, Body: []byte("😀")}},
}

func TestForms(t *testing.T) {
	t.Parallel()
	for _, c := range forms {
		got, err := parse([]byte(c.line))
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
		} else if diff := cmp.Diff(c.want, *got); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
}

var badLines = map[string]string{
	`hello`:                                  "want a JSON object",
	`[{"body":"x"}]`:                         "converts a JSON array",
	`{`:                                      "indented JSON",
	`{"body":"x`:                             "cut off",
	`{'body':'x'}`:                           "invalid JSON",
	`{"body":"x"},`:                          "one object per line",
	`{"body":"x","body":"y"}`:                `"body" occurs twice`,
	`{"Body":"x"}`:                           `unknown field "Body"`,
	`{"body":"x","tags":"A"}`:                `unknown field "tags"`,
	`{"body":""}`:                            "no empty messages",
	`{"body":{"id":1}}`:                      "body must be a string",
	`{"body":"x","bodyBase64":"eA=="}`:       "both set",
	`{"bodyBase64":"e!"}`:                    "bodyBase64: illegal base64",
	"{\"body\":\"\xff\"}":                    "not UTF-8",
	`{"body":"\udcff"}`:                      "half a surrogate pair",
	`{"body":"x","keys":["a b"]}`:            "contains a space",
	`{"body":"x","flag":2147483648}`:         `flag "2147483648"`,
	`{"body":"x","bornAt":"01/02/2026"}`:     `bornAt "01/02/2026"`,
	`{"body":"x","properties":[]}`:           "properties: want a JSON object",
	`{"body":"x","tag":"A\u0002DELAY"}`:      `property "TAGS"`,
	`{"bodyBase64":"eA==","fault":"broken"}`: "could not decompress",
}

func TestBadLines(t *testing.T) {
	t.Parallel()
	check := func(line, want string) {
		if _, err := parse([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want %s", line, err, want)
		}
	}
	for line, want := range badLines {
		check(line, want)
	}
	check(`{"body":"x","tag":"`+strings.Repeat("a", message.MaxProperties)+`"}`, "the limit is 32767")
}

// summary returns the number of each line, with its body or "bad".
func summary(r io.Reader, from int) string {
	var parts []string
	for m, err := range Read(r, from) {
		if bad, ok := errors.AsType[*LineError](err); ok {
			parts = append(parts, fmt.Sprintf("%d:bad", bad.Line))
		} else if err != nil {
			parts = append(parts, err.Error())
		} else {
			parts = append(parts, fmt.Sprintf("%d:%s", m.Line, m.Body))
		}
	}
	return strings.Join(parts, " ")
}

func TestLineNumbers(t *testing.T) {
	t.Parallel()
	const text, want = "{\"body\":\"a\"}\n\n oops\n\ufeff{\"body\":\"b\"} \n{\"body\":\"c\"}", "1:a 3:bad 4:b 5:c"
	utf16 := []byte{0xff, 0xfe}
	for _, r := range text {
		utf16 = append(utf16, byte(r), byte(r>>8))
	}
	for _, in := range []string{text, text + "\n", strings.ReplaceAll(text, "\n", "\r\n") + "\r\n", strings.ReplaceAll(text, "\n", "\r"), string(utf16)} {
		for _, r := range []io.Reader{strings.NewReader(in), iotest.OneByteReader(strings.NewReader(in))} {
			if got := summary(r, 1); got != want {
				t.Errorf("%q: %s", in, got)
			}
		}
	}
	if got := summary(strings.NewReader(text), 4); got != "4:b 5:c" {
		t.Errorf("from line 4: %s", got)
	}
	if got := summary(io.MultiReader(strings.NewReader("{\"body\":\"a\"}\n"), iotest.ErrReader(errors.New("disk"))), 1); got != "1:a read line 2: disk" {
		t.Errorf("a failed read: %s", got)
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range forms {
		f.Add(c.line)
	}
	for line := range badLines {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for m, err := range Read(strings.NewReader(text), 1) {
			if err != nil {
				continue
			}
			encoded := message.AppendProperties(nil, m.Properties)
			if len(m.Body) == 0 || len(encoded) > message.MaxProperties || !cmp.Equal(message.ParseProperties(encoded), m.Properties) {
				t.Errorf("%+v cannot be sent", m)
			}
		}
	})
}
