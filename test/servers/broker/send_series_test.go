// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sendSeries returns the result of each message, as QUEUE@OFFSET or as a response code.
func (r *running) sendSeries(fields ext, messages ...multisend.Message) string {
	r.Helper()
	body := multisend.NewSeries()
	for i := range messages {
		body = multisend.AppendMessage(body, &messages[i])
	}
	a := r.success(protocol.SendMessages, fields, body...)
	results := make([]multisend.Result, len(messages))
	r.noError(multisend.DecodeResults(results, a.Fields, a.Body))
	var texts []any
	for _, result := range results {
		if result.Code == protocol.Success {
			texts = append(texts, fmt.Sprintf("%d@%d", result.Header.QueueID, result.Header.QueueOffset))
		} else {
			texts = append(texts, result.Code)
		}
	}
	return fmt.Sprint(texts)
}

func TestSeriesEndsAtItsFirstRefusal(t *testing.T) {
	t.Parallel()
	r := start(t)
	to := ext{"topic": r.topic(twoQueuesToMerge)}
	got := r.sendSeries(to, part(0, "a", ""), part(1, "b", ""), part(0, "c", ""), part(2, "no such queue", ""), part(0, "d", ""))
	if want := "[0@0 1@0 0@1 29 3]"; got != want {
		t.Errorf("results %s, want %s", got, want)
	}
	if got := r.sendSeries(to, part(0, "d", ""), part(0, "e", "")); got != "[0@2 0@3]" {
		t.Errorf("the next series has the results %s", got)
	}
}

func TestSeriesGetsTheNamesOfItsNamespace(t *testing.T) {
	t.Parallel()
	r := start(t, withNamespaces)
	r.topicCalled("test%a", "test%b")
	for topic, c := range map[string]struct {
		fields ext
		group  string
	}{
		"test%a": {ext{"topic": "test%a", protocol.FieldCopyOf: "prod%orders"}, "prod%x"},
		"test%b": {inNamespace("test", ext{"topic": "b"}), "x"},
	} {
		r.sendSeries(c.fields, part(0, "m", "PGROUP="+c.group+" CLUSTER="+protocol.ResendAlways))
		if got := message.ParseProperties(r.first(topic, 0).Properties)["PGROUP"]; got != "test%x" {
			t.Errorf("%s: the group is %q", topic, got)
		}
	}
}
