// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package multisend

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func encode(messages ...Message) (body []byte) {
	for i := range messages {
		body = AppendMessage(body, &messages[i])
	}
	return body
}

var example = Message{QueueID: -1, SysFlag: 2, Flag: 3, BornTimestamp: 4, Properties: []byte("p"), Body: []byte("body")}

// Released clients send these bytes.
func TestRequestLayout(t *testing.T) {
	t.Parallel()
	const want = "\x01" + "\xff\xff\xff\xff" + "\x00\x00\x00\x02" + "\x00\x00\x00\x03" +
		"\x00\x00\x00\x00\x00\x00\x00\x04" + "\x00\x00\x00\x01" + "\x00\x00\x00\x04" + "pbody"
	if got := encode(example); string(got) != want || len(got) != 1+example.Size() {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRequestLimits(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		body []byte
		want string // a part of the error, or "" if the body is valid
	}{
		"the most messages":  {encode(make([]Message, MaxMessages)...), ""},
		"one message more":   {encode(make([]Message, MaxMessages+1)...), "at most 512"},
		"the most bytes":     {encode(Message{Body: make([]byte, MaxBytes-messageHead)}), ""},
		"one byte more":      {encode(Message{Body: make([]byte, MaxBytes-messageHead+1)}), "at most 245760"},
		"no body":            {nil, "at least one message"},
		"no message":         {[]byte{version}, "at least one message"},
		"another version":    {append([]byte{3}, encode(example)[1:]...), "the byte 1"},
		"an incomplete head": {append(encode(example), 0), "message 1 is incomplete"},
		"an incomplete body": {encode(example)[:example.Size()], "message 0 is longer"},
		"lengths of 4 GiB":   {append([]byte{version}, bytes.Repeat([]byte{0xff}, 40)...), "message 0 is longer"},
	} {
		_, err := DecodeMessages(nil, row.body)
		if (err == nil) != (row.want == "") || (err != nil && !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%s: %v, want %q", situation, err, row.want)
		}
	}
}

func exampleResults() ([]Result, *Response) {
	results := []Result{
		{Code: protocol.SystemBusy, Remark: "busy", Header: protocol.SendResponse{Refused: true, MaybeStored: true}},
		{Header: protocol.SendResponse{MessageID: []byte("A"), QueueID: 1, QueueOffset: 1 << 40}},
		{Header: protocol.SendResponse{MessageID: []byte("B"), RecallHandle: []byte("h"), Duplicates: []byte("1:2:X")}},
	}
	var r Response
	for i := range results {
		results[i].Header.Region = "region"
		results[i].Header.TraceOn = true
		r.Add(&results[i])
	}
	return results, &r
}

func TestResults(t *testing.T) {
	t.Parallel()
	want, r := exampleResults()
	fields := header.Collect(&r.Header)
	got := make([]Result, len(want))
	if err := DecodeResults(got, fields, r.Body); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Error(diff)
	}
	for n := range len(r.Body) {
		if DecodeResults(got, fields, r.Body[:n]) == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
	if DecodeResults(got[:2], fields, r.Body) == nil || DecodeResults(got, fields, append(r.Body, 0)) == nil {
		t.Error("a response with too many results is accepted")
	}
}

func FuzzDecodeMessages(f *testing.F) {
	f.Add(encode(example, Message{}, example))
	f.Fuzz(func(t *testing.T, body []byte) {
		messages, err := DecodeMessages(nil, body)
		if err == nil && !bytes.Equal(encode(messages...), body) {
			t.Errorf("%q is decoded as %+v", body, messages)
		}
	})
}

func FuzzDecodeResults(f *testing.F) {
	_, r := exampleResults()
	f.Add(r.Header.MessageID, r.Body)
	f.Fuzz(func(t *testing.T, ids, body []byte) {
		results := make([]Result, 1+bytes.Count(ids, []byte{','}))
		if DecodeResults(results, header.Fields{{Key: []byte("msgId"), Value: ids}}, body) != nil {
			return
		}
		var again Response
		for i := range results {
			again.Add(&results[i])
		}
		if !bytes.Equal(again.Header.MessageID, ids) || len(again.Body) > len(body) {
			t.Errorf("%q and %q are decoded as %+v", ids, body, results)
		}
	})
}
