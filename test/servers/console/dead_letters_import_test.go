// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagefile"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestExportOfDeadLettersCanBeImported(t *testing.T) {
	t.Parallel()
	properties := message.AppendProperties(nil, map[string]string{
		message.PropUniqueKey: "ID", message.PropRetryTopic: "orders", message.PropTags: "A", message.PropKeys: "k l", message.PropFailureReason: "why", "region": "eu",
	})
	for _, body := range []string{"text", "\xd6\xd0\xce\xc4", "\x00\xff"} {
		line, err := json.Marshal(messageops.ExportOf(new(api.Call), &messageadmin.Stored{Topic: []byte("%DLQ%g"), Properties: properties, Body: []byte(body)}))
		if err != nil {
			t.Fatal(err)
		}
		count := 0
		for m, err := range messagefile.Read(bytes.NewReader(line), 1) {
			if count++; err != nil || m.Topic != "orders" || string(m.Body) != body || !bytes.Equal(message.AppendProperties(nil, m.Properties), properties) {
				t.Errorf("%s: %+v, %v", line, m, err)
			}
		}
		if count != 1 {
			t.Errorf("%s: %d messages", line, count)
		}
	}
}
