// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestFullNamespaceStillHasRetriesAndDeadLetters(t *testing.T) {
	t.Parallel()
	r := start(t, withNamespaces)
	r.topicCalled("test%jobs")
	r.success(protocol.LimitNamespace, ext{"namespace": "test", "topics": 1, "queues": 1})
	if a := r.trySend("more", "m", inNamespace("test", nil)); !strings.Contains(a.Remark, "2 topics") {
		t.Errorf("auto-creation: %s %q", protocol.ResponseName(a.Code), a.Remark)
	}
	r.group(func(c *protocol.SubscriptionGroupConfig) { c.GroupName = "test%workers" })
	p := &popper{running: r, topicName: "test%jobs", groupName: "test%workers"}
	p.fails("m", "%RETRY%test%workers_test%jobs")
	r.send("%DLQ%test%workers", "m", nil)
}
