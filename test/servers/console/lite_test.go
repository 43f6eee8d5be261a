// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestLiteGroup(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{broker: func(c *broker.Config) { c.Store.LMQ.Enable, c.Store.LMQ.Dispatch = true, true }})
	a, topic, group := r.console.Admin, protocol.NewTopicConfig("chats"), protocol.NewSubscriptionGroupConfig("readers")
	topic.Attributes, group.Attributes = map[string]string{"+message.type": "LITE"}, map[string]string{"+lite.bind.topic": "chats"}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(topicadmin.SetTopic(t.Context(), a, admin.Target{}, topic))
	must(groupadmin.SetGroup(t.Context(), a, admin.Target{}, group))
	for _, name := range []string{"quiet", "talkative", "talkative", "talkative"} {
		r.must("POST", "/topics/chats/messages", map[string]any{"body": "m", "liteTopic": name}, nil)
	}
	r.shows("/topics/chats", `name="liteTopic"`)
	r.shows("/topics/chats/lite?group=raeders", "There is no group raeders.")
	lags := func(want int64) {
		testrun.Eventually(t, fmt.Sprint("a lag of ", want), func() bool {
			var p groupops.GroupPage
			r.must("GET", "/groups/readers", nil, &p)
			return p.Lag == want
		})
	}
	lags(4)
	var list topicops.LitePage
	if r.must("GET", "/topics/chats/lite?group=readers", nil, &list); list.Total != 2 || list.Topics[0].Name != "talkative" || list.Topics[0].Unread != 3 {
		t.Errorf("lite topics: %+v", list)
	}
	for path, want := range map[string]string{
		"/topics/chats": "/topics/chats/lite", "/groups/readers": "/topics/chats/lite?group=readers", "/topics/chats/lite?prefix=q": `<span class="total">1</span>`,
		"/groups/readers/offsets?topic=chats&to=end": "Lite topics",
	} {
		if page := r.page(path); !strings.Contains(page, want) {
			t.Errorf("%s lacks %q:\n%s", path, want, page)
		}
	}
	r.must("PUT", "/groups/readers/offsets", map[string]any{"topic": "chats", "to": "end", "confirm": "yes"}, nil)
	lags(0)
}
