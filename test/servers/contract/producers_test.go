// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

// repeatsBatch sends the first batch of an idempotent producer, and returns "true" if the master has stored it before.
func repeatsBatch(s *subject) string {
	if isNumbered(s) == "false" {
		s.ask(protocol.SetQueueNumbers, fields{"numbers": someNumbers})
	}
	id := sequence.ID{Producer: 7}.Append(nil)
	item := message.BatchItem{Body: []byte("once"), Properties: message.AppendProperty(nil, message.PropUniqueKey, string(id))}
	f := fields{
		"defaultTopic": protocol.TopicDefault, "defaultTopicQueueNums": 1, "bornTimestamp": 1, "flag": 0,
		"batch": true, "sysFlag": message.FlagSequenced, numbering.Field: someNumbers,
	}
	return strconv.FormatBool(s.ask(protocol.SendMessage, f, message.AppendBatchItem(nil, item)...).Fields.Text("duplicates") != "")
}
