// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestPagesOfAnOrderedTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 2, "type": "FIFO"}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing", "orderly": true}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "orders", "to": "beginning"}, nil)
	r.must("POST", "/topics/orders/messages", map[string]any{"body": "a", "shardingKey": "4711"}, nil)
	r.shows("/topics/orders", "ordered topic")
	r.shows("/topics/orders", `data-confirm="orders" data-if-harm`)
	r.shows("/groups/billing", "cannot be replayed, because it consumes in order")

	req, _ := http.NewRequest("PUT", r.server.URL+api.Prefix+"/plans/topics/orders", strings.NewReader(`{"queues":3}`))
	req.SetBasicAuth("admin", r.console.FirstPassword())
	req.Header.Set("Accept-Language", "zh-CN")
	plan := r.text(req)
	for _, want := range []string{`"refused"`, "还有 1 条未消费的消息", "2 个队列只能成倍增加", "请改为停止生产者"} {
		if !strings.Contains(plan, want) {
			t.Errorf("the plan lacks %q: %s", want, plan)
		}
	}

	firstStep := protocol.NewTopicConfig("orders")
	firstStep.ReadQueueNums, firstStep.WriteQueueNums = 4, 2
	if _, err := topicadmin.SetTopic(t.Context(), r.console.Services.Admin, admin.Target{}, firstStep); err != nil {
		t.Fatal(err)
	}
	r.shows("/topics/orders", "goddard topic expand orders --broker broker-a --queues 4")
}

func TestReplayBelongsToGroupsInTheMenu(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.sendOrders("a")
	r.consume(client.Subscribe("orders", client.Filter{}, func(context.Context, *client.Received) error { return nil }))
	var done api.Done
	testrun.Eventually(t, "the replay starts", func() bool {
		status, _ := r.call("POST", "/groups/billing/replay", map[string]any{"from": "1h"}, &done)
		return status == http.StatusOK
	})
	if page := r.page(done.Location); !strings.Contains(page, `/groups" aria-current`) || strings.Contains(page, `/dead-letters" aria-current`) {
		t.Errorf("the menu marks the wrong entry:\n%s", page)
	}
}
