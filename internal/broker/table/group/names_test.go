// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestInvalidNamesInFile(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	var log bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	write(t, o.Path, `{"dataVersion":{"counter":1,"timestamp":1},"subscriptionGroupTable":{"../../x":{},"":{},"billing":{},"host.a":{},
		"`+strings.Repeat("g", 249)+`":{},"many":{"retryQueueNums":2147483647}}}`)
	table := open(t, o)
	for name, there := range map[string]bool{"../../x": false, "": false, "billing": true, "host.a": true, "many": true} {
		if (table.Get(name) != nil) != there {
			t.Errorf("group %q is there: %v", name, !there)
		}
	}
	if n := table.Get("many").RetryQueueNums; n != protocol.MaxQueues {
		t.Errorf("%d retry queues", n)
	}
	text := log.String()
	if strings.Count(text, "are ignored") != 1 || !strings.Contains(text, `../../x`) || !strings.Contains(text, "(249 bytes)") || !strings.Contains(text, "many") {
		t.Errorf("log:\n%s", text)
	}
}

func TestTooManyRetryQueues(t *testing.T) {
	t.Parallel()
	table := open(t, options(t.TempDir()))
	c := protocol.NewSubscriptionGroupConfig("G")
	c.RetryQueueNums = protocol.MaxQueues + 1
	if err := table.Update(c); protocol.CodeOf(err) != protocol.InvalidParameter || table.Get("G") != nil {
		t.Errorf("error %v", err)
	}
	c.RetryQueueNums--
	must(t, table.Update(c))
}
